import { getter, roleNamed, type Roles, SOMEBODY, standard, ZERO_WORD } from "./standard.ts"

const GRANTED = "RoleGranted(bytes32 indexed role, address indexed account, address indexed sender)"

export const ROLE_CHANGED = {
  [GRANTED]: "{1} got the role {0} from {2}",
  "RoleRevoked(bytes32 indexed role, address indexed account, address indexed sender)":
    "{2} took the role {0} from {1}",
  "RoleAdminChanged(bytes32 indexed role, bytes32 indexed previousAdminRole, bytes32 indexed newAdminRole)":
    "the role {0} is now managed by {2}, was {1}",
}

const check = (holder: string, role: string) => getter("hasRole(bytes32,address)", "bool", role, holder)

const ADMINS = new Map([
  [ZERO_WORD, "role admin"],
  [roleNamed("TIMELOCK_ADMIN_ROLE"), "role admin"],
  [roleNamed("ADMIN_ROLE"), "admin"],
])

export const ROLES: Roles = {
  granted: [GRANTED],
  check,
  followed: new Map([...ADMINS, [roleNamed("PROPOSER_ROLE"), "proposer"], [roleNamed("UPGRADER_ROLE"), "upgrader"]]),
  initial: [...ADMINS.keys()],
  list: {
    count: (role) => getter("getRoleMemberCount(bytes32)", "uint256", role),
    at: (role, index) => getter("getRoleMember(bytes32,uint256)", "address", role, index),
  },
}

/** OpenZeppelin's AccessControl. */
export const accessControl = standard({
  description: "roles",
  noun: null,
  probes: { hasRole: check(SOMEBODY, ZERO_WORD), getRoleAdmin: getter("getRoleAdmin(bytes32)", "bytes32", ZERO_WORD) },
  traits: ["feature"],
  control: { changes: { "role-changed": [{ events: ROLE_CHANGED }] }, blindSpot: null },
  roles: [ROLES],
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
