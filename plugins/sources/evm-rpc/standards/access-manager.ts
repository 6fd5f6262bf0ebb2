import { getter, SOMEBODY, standard, ZERO_WORD } from "./standard.ts"

const GRANTED =
  "RoleGranted(uint64 indexed roleId, address indexed account, uint32 delay, uint48 since, bool newMember)"

const ACCESS_CHANGED = {
  [GRANTED]: "{1} got the role {0}",
  "RoleRevoked(uint64 indexed roleId, address indexed account)": "{1} lost the role {0}",
  "RoleAdminChanged(uint64 indexed roleId, uint64 indexed admin)": null,
  "RoleGuardianChanged(uint64 indexed roleId, uint64 indexed guardian)": null,
  "RoleGrantDelayChanged(uint64 indexed roleId, uint32 delay, uint48 since)": null,
  "TargetClosed(address indexed target, bool closed)": null,
  "TargetFunctionRoleUpdated(address indexed target, bytes4 selector, uint64 indexed roleId)": null,
  "TargetAdminDelayUpdated(address indexed target, uint32 delay, uint48 since)": null,
}

/** OpenZeppelin's AccessManager. */
export const accessManager = standard({
  description: "an AccessManager",
  noun: "AccessManager",
  probes: {
    isTargetClosed: getter("isTargetClosed(address)", "bool", SOMEBODY),
    getRoleGuardian: getter("getRoleGuardian(uint64)", "uint64", 0),
  },
  traits: [],
  control: { changes: { "role-changed": [{ events: ACCESS_CHANGED }] }, blindSpot: null },
  roles: {
    granted: GRANTED,
    followed: new Map([[ZERO_WORD, "role admin"]]),
    check: (role, holder) => getter("hasRole(uint64,address)", "bool", Number(role), holder),
  },
  functions: {
    control: {
      "grantRole(uint64,address,uint32)": "gives {1} the role {0:number} on {to}",
      "revokeRole(uint64,address)": "takes the role {0:number} on {to} from {1}",
    },
  },
})
