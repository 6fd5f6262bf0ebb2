import type { Contract } from "../../inspection/contract.ts"
import { type Holder, HOLDERS } from "../../inspection/powers.ts"
import { declares, mayEmit, orUnindexed } from "../events.ts"
import { is, labelOf, preset, unless } from "../preset.ts"
import { getter, type Guarded, ifPresent, watch } from "./watch.ts"

const OWNER_CHANGED = orUnindexed("OwnershipTransferred(address indexed previousOwner, address indexed newOwner)")
const OWNER_PROPOSED = "OwnershipTransferStarted(address indexed previousOwner, address indexed newOwner)"

const ADMIN_CHANGED = [
  "NewAdmin(address indexed newAdmin)",
  "NewAdmin(address indexed oldAdmin, address indexed newAdmin)",
]

/** For each role, the events with which other libraries than OpenZeppelin's Ownable announce a new holder. */
const RARER: Readonly<Partial<Record<Holder, ReadonlyArray<string>>>> = {
  owner: [
    "OwnerChanged(address indexed previousOwner, address indexed newOwner)",
    "OwnerUpdated(address indexed user, address indexed newOwner)",
    "LogSetOwner(address indexed newOwner)",
  ],
  admin: ADMIN_CHANGED,
  getAdmin: ADMIN_CHANGED,
  proxyOwner: ["ProxyOwnershipTransferred(address indexed previousOwner, address indexed newOwner)"],
  authority: [
    "AuthorityUpdated(address indexed authority)",
    "AuthorityUpdated(address indexed user, address indexed authority)",
    "LogSetAuthority(address indexed authority)",
  ],
  governance: ["UpdateGovernance(address indexed governance)"],
  timelock: ["TimelockChange(address oldTimelock, address newTimelock)"],
  masterMinter: ["MasterMinterChanged(address indexed newMasterMinter)"],
}

const RARER_PROPOSALS = [
  "OwnershipTransferRequested(address indexed from, address indexed to)",
  "OwnerNominated(address indexed newOwner)",
  "NewPendingAdmin(address indexed newPendingAdmin)",
  "NewPendingAdmin(address indexed oldPendingAdmin, address indexed newPendingAdmin)",
  "DefaultAdminTransferScheduled(address indexed newAdmin, uint48 acceptSchedule)",
]

const rare = (subject: Contract, forms: ReadonlyArray<string> = []) => ifPresent(subject, forms.flatMap(orUnindexed))

const holdersOf = (subject: Contract): Record<string, Guarded> => {
  const { address, facts } = subject
  const values: Record<string, Guarded> = {}
  for (const name of Object.keys(HOLDERS) as Array<Holder>) {
    if (facts.answers[name] === undefined) continue
    const forms = [...(name === "owner" ? OWNER_CHANGED : []), ...rare(subject, RARER[name])]
    values[name] = { read: getter(address, name, "address"), forms }
  }
  // Multisigs from before the Safe.
  if (facts.signers.length === 0 || is(subject, "safe")) return values
  values["owners"] = {
    read: getter(address, "getOwners", "address[]"),
    forms: rare(subject, ["OwnerAddition(address indexed owner)", "OwnerRemoval(address indexed owner)"]),
  }
  if (facts.answers.required !== undefined)
    values["threshold"] = {
      read: getter(address, "required", "uint256"),
      forms: rare(subject, ["RequirementChange(uint256 required)"]),
    }
  return values
}

export const ownerChanged = preset({
  name: "owner-changed",
  description: "A contract gets another owner or admin, or its ownership is offered or given up.",
  essential: true,
  reveals: "control",
  misfit: (subject) =>
    unless(Object.keys(holdersOf(subject)).length > 0 || declares(subject, OWNER_CHANGED), subject, "having an owner"),
  generate: (subject) =>
    watch(subject, {
      title: `Owner of ${labelOf(subject)} changed`,
      forms: [...OWNER_CHANGED, OWNER_PROPOSED, ...rare(subject, RARER_PROPOSALS)],
      values: holdersOf(subject),
    }),
})

const ROLE_CHANGED = [
  "RoleGranted(bytes32 indexed role, address indexed account, address indexed sender)",
  "RoleRevoked(bytes32 indexed role, address indexed account, address indexed sender)",
  "RoleAdminChanged(bytes32 indexed role, bytes32 indexed previousAdminRole, bytes32 indexed newAdminRole)",
]

/** The events with which OpenZeppelin's AccessManager announces a change of access. */
const ACCESS_CHANGED = [
  "RoleGranted(uint64 indexed roleId, address indexed account, uint32 delay, uint48 since, bool newMember)",
  "RoleRevoked(uint64 indexed roleId, address indexed account)",
  "RoleAdminChanged(uint64 indexed roleId, uint64 indexed admin)",
  "RoleGuardianChanged(uint64 indexed roleId, uint64 indexed guardian)",
  "RoleGrantDelayChanged(uint64 indexed roleId, uint32 delay, uint48 since)",
  "TargetClosed(address indexed target, bool closed)",
  "TargetFunctionRoleUpdated(address indexed target, bytes4 selector, uint64 indexed roleId)",
  "TargetAdminDelayUpdated(address indexed target, uint32 delay, uint48 since)",
]

/**
 * Returns a contract's events for adding and removing minters and pausers, as in OpenZeppelin 2. A factory's code holds
 * them too, so bytecode counts only for a token.
 */
const namedRolesOf = (subject: Contract): ReadonlyArray<string> => {
  const has = is(subject, "erc20", "erc721") ? mayEmit : declares
  return ["Minter", "Pauser"].flatMap((role) => {
    const added = orUnindexed(`${role}Added(address indexed account)`)
    return has(subject, added) ? [...added, ...orUnindexed(`${role}Removed(address indexed account)`)] : []
  })
}

export const roleChanged = preset({
  name: "role-changed",
  description: "A role is granted or revoked, or comes under another admin role.",
  essential: true,
  reveals: "control",
  misfit: (subject) =>
    unless(
      is(subject, "access-control", "access-manager") ||
        declares(subject, ROLE_CHANGED) ||
        namedRolesOf(subject).length > 0,
      subject,
      "having roles",
    ),
  generate: (subject) =>
    watch(subject, {
      title: `Role changed on ${labelOf(subject)}`,
      forms: is(subject, "access-manager") ? ACCESS_CHANGED : [...ROLE_CHANGED, ...namedRolesOf(subject)],
      values: {},
    }),
})

export const delayChanged = preset({
  name: "delay-changed",
  description: "A timelock gets another delay.",
  essential: true,
  reveals: "control",
  misfit: (subject) => unless(is(subject, "timelock"), subject, "a timelock"),
  generate: (timelock) =>
    watch(timelock, {
      title: `Delay of ${labelOf(timelock)} changed`,
      values: {
        delay: {
          read: {
            ...getter(timelock.address, "getMinDelay" in timelock.facts.answers ? "getMinDelay" : "delay", "uint256"),
            unit: "s",
          },
          forms: [
            "MinDelayChange(uint256 oldDuration, uint256 newDuration)",
            ...orUnindexed("NewDelay(uint256 indexed newDelay)"),
          ],
        },
      },
    }),
})
