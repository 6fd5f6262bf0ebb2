import { byFlag, getter, rare, SOMEBODY, standard } from "./standard.ts"

const UPDATED = "UserRoleUpdated(address indexed user, uint8 indexed role, bool enabled)"

const check = (holder: string, role: string) => getter("doesUserHaveRole(address,uint8)", "bool", holder, role)

const mayCall = (who: string, what: string) =>
  byFlag(`${who} may now call ${what}`, `${who} may no longer call ${what}`)

const CHANGED = {
  [UPDATED]: byFlag("{0} got the role {1}", "{0} lost the role {1}"),
  "RoleCapabilityUpdated(uint8 indexed role, address indexed target, bytes4 indexed functionSig, bool enabled)":
    mayCall("the role {0}", "{2} on {1}"),
  "PublicCapabilityUpdated(address indexed target, bytes4 indexed functionSig, bool enabled)": mayCall(
    "anybody",
    "{1} on {0}",
  ),
  "RoleCapabilityUpdated(uint8 indexed role, bytes4 indexed functionSig, bool enabled)": mayCall("the role {0}", "{1}"),
  "PublicCapabilityUpdated(bytes4 indexed functionSig, bool enabled)": mayCall("anybody", "{0}"),
  "TargetCustomAuthorityUpdated(address indexed target, address indexed authority)": "{0} now obeys {1}",
}

/** solmate's RolesAuthority, and its MultiRolesAuthority, whose capabilities name no target. */
export const rolesAuthority = standard({
  description: "a RolesAuthority",
  noun: "RolesAuthority",
  probes: { hasRole: rare(check(SOMEBODY, "0")) },
  traits: [],
  control: { changes: { "role-changed": [{ events: CHANGED }] }, blindSpot: null },
  roles: [{ granted: [UPDATED], grantsIn: ([holder, role]) => [[role!, holder!]], check, followed: new Map() }],
  functions: {
    control: {
      "setAuthority(address)": "makes {0} the authority of {to}",
      "setUserRole(address,uint8,bool)": "{2:lets} {0} have the role {1:number} on {to}",
      "setRoleCapability(uint8,address,bytes4,bool)": "{3:lets} the role {0:number} call a function of {1}",
      "setPublicCapability(address,bytes4,bool)": "{2:lets} anybody call a function of {0}",
      "setRoleCapability(uint8,bytes4,bool)": "{2:lets} the role {0:number} call a function that {to} guards",
      "setPublicCapability(bytes4,bool)": "{1:lets} anybody call a function that {to} guards",
      "setTargetCustomAuthority(address,address)": "makes {1} the authority of {0} in place of {to}",
    },
  },
})
