import { getter, type Sentence, SOMEBODY, standard } from "./standard.ts"

const GRANTED =
  "RoleGranted(uint64 indexed roleId, address indexed account, uint32 delay, uint48 since, bool newMember)"

const roleChanged =
  (verb: string): Sentence =>
  ([role]) =>
    `{1} ${verb} the role {0}${role!.value === "0" ? " (ADMIN_ROLE)" : ""}`

const ACCESS_CHANGED = {
  [GRANTED]: roleChanged("got"),
  "RoleRevoked(uint64 indexed roleId, address indexed account)": roleChanged("lost"),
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
  control: {
    // Each member has a delay of its own, which is not read.
    delayOf: () => null,
    changes: { "role-changed": [{ events: ACCESS_CHANGED }] },
    blindSpot: null,
  },
  queues: [
    {
      name: "access-manager",
      added:
        "OperationScheduled(bytes32 indexed operationId, uint32 indexed nonce, uint48 schedule, address caller, address target, bytes data)",
      steps: ["OperationExecuted", "OperationCanceled"],
      cancellations: { "cancel(address,address,bytes)": "cancels a call of {0} to {1} that waits in {to}" },
    },
  ],
  roles: [
    {
      granted: [GRANTED],
      // Unlike `hasRole`, this knows a member whose grant is delayed. No event tells when that delay ends.
      check: (holder, role) => getter("getAccess(uint64,address)", "uint48", role, holder),
      followed: new Map([["0", "role admin"]]),
      initial: ["0"],
      labelled: "RoleLabel(uint64 indexed roleId, string label)",
    },
  ],
  functions: {
    control: {
      "grantRole(uint64,address,uint32)": "gives {1} the role {0:number} on {to}",
      "revokeRole(uint64,address)": "takes the role {0:number} on {to} from {1}",
      "setRoleAdmin(uint64,uint64)": "lets the role {1:number} manage the role {0:number} on {to}",
      "setRoleGuardian(uint64,uint64)": "makes the role {1:number} the guardian of the role {0:number} on {to}",
      "setGrantDelay(uint64,uint32)": "delays grants of the role {0:number} on {to} by {1:seconds}",
      "setTargetClosed(address,bool)": "{1:lets} {to} refuse all restricted calls of {0}",
      "setTargetFunctionRole(address,bytes4[],uint64)": "gives functions of {0} to the role {2:number} on {to}",
      "setTargetAdminDelay(address,uint32)": "delays changes of the access to {0} on {to} by {1:seconds}",
      "updateAuthority(address,address)": "makes {1} the authority of {0} in place of {to}",
    },
  },
})
