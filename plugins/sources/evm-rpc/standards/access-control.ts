import { keccak256, stringToBytes } from "viem/utils"
import { getter, SOMEBODY, standard, ZERO_WORD } from "./standard.ts"

const GRANTED = "RoleGranted(bytes32 indexed role, address indexed account, address indexed sender)"

export const ROLE_CHANGED = {
  [GRANTED]: "{1} got the role {0} from {2}",
  "RoleRevoked(bytes32 indexed role, address indexed account, address indexed sender)":
    "{2} took the role {0} from {1}",
  "RoleAdminChanged(bytes32 indexed role, bytes32 indexed previousAdminRole, bytes32 indexed newAdminRole)":
    "the role {0} is now managed by {2}, was {1}",
}

const check = (role: string, holder: string) => getter("hasRole(bytes32,address)", "bool", role, holder)

/** OpenZeppelin's AccessControl. */
export const accessControl = standard({
  description: "roles",
  noun: null,
  probes: { hasRole: check(ZERO_WORD, SOMEBODY), getRoleAdmin: getter("getRoleAdmin(bytes32)", "bytes32", ZERO_WORD) },
  traits: ["feature"],
  control: { changes: { "role-changed": [{ events: ROLE_CHANGED }] }, blindSpot: null },
  roles: {
    granted: GRANTED,
    followed: new Map([
      [ZERO_WORD, "role admin"],
      [keccak256(stringToBytes("TIMELOCK_ADMIN_ROLE")), "role admin"],
      [keccak256(stringToBytes("ADMIN_ROLE")), "admin"],
      [keccak256(stringToBytes("PROPOSER_ROLE")), "proposer"],
      [keccak256(stringToBytes("UPGRADER_ROLE")), "upgrader"],
    ]),
    check,
  },
  controlPrefixes: ["Role", "DefaultAdmin"],
  functions: {
    control: {
      "grantRole(bytes32,address)": "gives {1} the role {0:role} on {to}",
      "revokeRole(bytes32,address)": "takes the role {0:role} on {to} from {1}",
      "setRoleAdmin(bytes32,bytes32)": "lets the role {1:role} manage the role {0:role} on {to}",
      "renounceRole(bytes32,address)": "gives up the role {0:role} on {to}",
    },
  },
})
