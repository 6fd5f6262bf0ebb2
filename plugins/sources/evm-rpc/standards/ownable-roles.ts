import { firstFew } from "../../../../core/plugin/index.ts"
import { bitsIn, getter, rare, type Sentence, SOMEBODY, standard } from "./standard.ts"

const UPDATED = "RolesUpdated(address indexed user, uint256 indexed roles)"

const check = (holder: string, role: string) =>
  getter("hasAnyRole(address,uint256)", "bool", holder, `${1n << BigInt(role)}`)

const updated: Sentence = ([, mask]) => {
  if (mask!.quantity === undefined) return null
  const roles = bitsIn(mask!.quantity)
  return roles.length === 0
    ? "{0} now has no role"
    : `{0} now has the role${roles.length === 1 ? "" : "s"} ${firstFew(roles, 8)}`
}

/** Solady's OwnableRoles. Each role is one bit of a mask, and is named by its place, as in `_ROLE_2`. */
export const ownableRoles = standard({
  description: "Solady's roles",
  noun: null,
  probes: { hasAnyRole: rare(check(SOMEBODY, "0")) },
  traits: ["feature"],
  control: { changes: { "role-changed": [{ events: { [UPDATED]: updated } }] }, blindSpot: null },
  roles: [
    {
      granted: [UPDATED],
      grantsIn: ([holder, mask]) => bitsIn(BigInt(mask!)).map((role) => [role, holder!]),
      check,
      followed: new Map(),
    },
  ],
  functions: {
    control: {
      "grantRoles(address,uint256)": "gives {0} the roles of the mask {1:id} on {to}",
      "revokeRoles(address,uint256)": "takes the roles of the mask {1:id} on {to} from {0}",
      "completeOwnershipHandover(address)": "hands the ownership of {to} to {0}",
    },
  },
})
