import { byFlag, getter, type Grant, rare, roleNamed, SOMEBODY, standard, ZERO_WORD } from "./standard.ts"

/** Matches the addresses that stand for anybody, and for a manager that was given up. */
const PLACEHOLDER = /^0x(?:f{40}|0{39}1)$/

const grantTo = (holder: string, role: string): ReadonlyArray<Grant> =>
  PLACEHOLDER.test(holder) ? [] : [[role, holder]]

const blindSpot = {
  text: (contracts: string) =>
    `The holders of permissions of ${contracts} that depend on a condition may not be found, and Aragon's votes are not judged before they run. A new signer of a multisig plugin only warns, and only if the plugin's ABI is known.`,
}

const SET_PERMISSION = "SetPermission(address indexed entity, address indexed app, bytes32 indexed role, bool allowed)"
const NEW_MANAGER = "ChangePermissionManager(address indexed app, bytes32 indexed role, address indexed manager)"

const managerOf = (app: string, role: string) => getter("getPermissionManager(address,bytes32)", "address", app, role)

/** The ACL of aragonOS, as Lido has it. An app names its `kernel()`, and that names its `acl()`. */
export const aragonAcl = standard({
  description: "an Aragon ACL",
  noun: "ACL",
  probes: { manager: rare(managerOf(SOMEBODY, ZERO_WORD)) },
  traits: [],
  control: {
    changes: {
      "role-changed": [
        {
          events: {
            [SET_PERMISSION]: byFlag("{0} got the role {2} on {1}", "{0} lost the role {2} on {1}"),
            [NEW_MANAGER]: "{2} now manages the role {1} on {0}",
          },
        },
      ],
    },
    blindSpot,
  },
  roles: [
    {
      granted: [SET_PERMISSION],
      grantsIn: ([holder, app, role]) => grantTo(holder!, `${role}@${app}`),
      check: (holder, role, app) => getter("hasPermission(address,address,bytes32)", "bool", holder, app, role),
      followed: new Map([
        [roleNamed("CREATE_PERMISSIONS_ROLE"), "permission creator"],
        [roleNamed("APP_MANAGER_ROLE"), "app manager"],
        [roleNamed("EXECUTE_ROLE"), "executor"],
        [roleNamed("RUN_SCRIPT_ROLE"), "executor"],
      ]),
      initial: [roleNamed("CREATE_PERMISSIONS_ROLE")],
    },
    {
      granted: [NEW_MANAGER],
      grantsIn: ([app, role, holder]) => grantTo(holder!, `manager@${app}@${role}`),
      check: (_holder, _manager, app, role) => managerOf(app, role),
      followed: new Map([["manager", "permission manager"]]),
    },
  ],
  functions: {
    upgrade: { "setApp(bytes32,bytes32,address)": "sets the app {1:hash} of {to} to {2}" },
    control: {
      "createPermission(address,address,bytes32,address)": "gives {0} the role {2:role} on {1}, managed by {3}",
      "grantPermission(address,address,bytes32)": "gives {0} the role {2:role} on {1}",
      "grantPermissionP(address,address,bytes32,uint256[])": "gives {0} the role {2:role} on {1}, with conditions",
      "revokePermission(address,address,bytes32)": "takes the role {2:role} on {1} from {0}",
      "setPermissionManager(address,address,bytes32)": "lets {0} manage the role {2:role} on {1}",
      "removePermissionManager(address,bytes32)": "removes the manager of the role {1:role} on {0}",
    },
  },
})

const PERMISSION = "bytes32 indexed permissionId, address indexed here, address where, address indexed who"
const GRANTED = `Granted(${PERMISSION}, address condition)`

const hasPermission = (holder: string, role: string, where: string) =>
  getter("hasPermission(address,address,bytes32,bytes)", "bool", where, holder, role, "0x")

/** The DAO of Aragon OSx. It keeps the permissions of its plugins too, which name it as their `dao()`. */
export const aragonDao = standard({
  description: "an Aragon DAO",
  noun: "DAO",
  probes: {
    root: rare(getter("ROOT_PERMISSION_ID()", "bytes32")),
    execute: rare(getter("EXECUTE_PERMISSION_ID()", "bytes32")),
  },
  traits: [],
  control: {
    changes: {
      "role-changed": [
        {
          events: {
            [GRANTED]: "{3} got the permission {0} on {2}",
            [`Revoked(${PERMISSION})`]: "{3} lost the permission {0} on {2}",
          },
        },
      ],
    },
    blindSpot,
  },
  roles: [
    {
      granted: [GRANTED],
      grantsIn: ([role, , where, holder]) => grantTo(holder!, `${role}@${where}`),
      check: hasPermission,
      followed: new Map([
        [roleNamed("ROOT_PERMISSION"), "permission manager"],
        [roleNamed("EXECUTE_PERMISSION"), "executor"],
        [roleNamed("UPGRADE_DAO_PERMISSION"), "upgrader"],
        [roleNamed("UPGRADE_PLUGIN_PERMISSION"), "upgrader"],
      ]),
      initial: [roleNamed("ROOT_PERMISSION")],
    },
  ],
  functions: {
    control: {
      "grant(address,address,bytes32)": "gives {1} the permission {2:role} on {0}",
      "grantWithCondition(address,address,bytes32,address)": "gives {1} the permission {2:role} on {0}, if {3} agrees",
      "revoke(address,address,bytes32)": "takes the permission {2:role} on {0} from {1}",
      "applySingleTargetPermissions(address,(uint8,address,bytes32)[])": "changes the permissions on {0}",
      "applyMultiTargetPermissions((uint8,address,address,address,bytes32)[])": "changes the permissions of {to}",
    },
  },
})
