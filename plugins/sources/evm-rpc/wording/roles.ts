import type { Value } from "../../../shared/worded-values.ts"
import { roleNamed } from "../standards/standard.ts"

const ROLES = `ADMIN BURNER CANCELLER EXECUTOR FREEZER GOVERNOR GUARDIAN KEEPER MANAGER MINTER OPERATOR ORACLE OWNER PAUSER
  PROPOSER RELAYER SNAPSHOT TIMELOCK_ADMIN UNPAUSER UPGRADER APP_MANAGER CREATE_PERMISSIONS EXECUTE RUN_SCRIPT TRANSFER`

/** The permissions of Aragon OSx. */
const PERMISSIONS = ["ROOT", "EXECUTE", "UPGRADE_DAO", "UPGRADE_PLUGIN", "MINT"].map((name) => `${name}_PERMISSION`)

export const ZERO_HASH = `0x${"0".repeat(64)}`

let roles: ReadonlyMap<string, string> | undefined

/** Names a value that is the hash of a well-known role. */
export const withRoleName = (value: Value): Value => {
  if (!value.isOpaque || !/role|permission/i.test(value.name)) return value
  roles ??= new Map([
    [ZERO_HASH, "DEFAULT_ADMIN_ROLE"],
    ...ROLES.split(/\s+/).map((role) => [roleNamed(`${role}_ROLE`), `${role}_ROLE`] as const),
    ...PERMISSIONS.map((name) => [roleNamed(name), name] as const),
  ])
  const role = roles.get(value.value)
  return role === undefined ? value : { name: value.name, short: role, value: `${role} (${value.value})` }
}
