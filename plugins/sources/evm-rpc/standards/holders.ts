import { type Events, type Terms, withUnindexed } from "./standard.ts"

/* How contracts without a common standard name those who have power over them. Every contract is checked for these. */

const ADMIN_CHANGED = {
  "NewAdmin(address indexed newAdmin)": "the admin is now {0}",
  "NewAdmin(address indexed oldAdmin, address indexed newAdmin)": "the admin is now {1}, was {0}",
}

/**
 * The getters that return an address with power over a contract, each with its role and the events of a new holder. One
 * that returns a number, as MetaMorpho's `timelock()` does, names no controller, and its change is a setting. A getter
 * with `onlyWith` is asked only if the code holds that function.
 */
export const HOLDERS: Readonly<
  Record<string, { readonly role: string; readonly events: Events; readonly onlyWith?: string }>
> = {
  owner: {
    role: "owner",
    events: {
      "OwnerChanged(address indexed previousOwner, address indexed newOwner)": null,
      "OwnerUpdated(address indexed user, address indexed newOwner)": null,
      "SetOwner(address indexed newOwner)": "the owner is now {0}",
      "LogSetOwner(address indexed newOwner)": "the owner is now {0}",
    },
  },
  admin: { role: "admin", events: ADMIN_CHANGED },
  getAdmin: { role: "admin", events: ADMIN_CHANGED },
  proxyOwner: {
    role: "proxy owner",
    events: { "ProxyOwnershipTransferred(address indexed previousOwner, address indexed newOwner)": null },
  },
  authority: {
    role: "authority",
    events: {
      "AuthorityUpdated(address indexed authority)": null,
      "AuthorityUpdated(address indexed user, address indexed authority)": null,
      "LogSetAuthority(address indexed authority)": null,
    },
  },
  governance: { role: "governance", events: { "UpdateGovernance(address indexed governance)": null } },
  governor: { role: "governor", events: {} },
  gov: { role: "governance", events: {} },
  timelock: { role: "timelock", events: { "TimelockChange(address oldTimelock, address newTimelock)": null } },
  guardian: { role: "guardian", events: {} },
  masterMinter: { role: "master minter", events: { "MasterMinterChanged(address indexed newMasterMinter)": null } },
  kernel: { role: "kernel", events: {} },
  acl: { role: "ACL", events: {}, onlyWith: "setApp(bytes32,bytes32,address)" },
  dao: { role: "DAO", events: {}, onlyWith: "hasPermission(address,address,bytes32,bytes)" },
  getAuthorizer: {
    role: "authorizer",
    events: { "AuthorizerChanged(address indexed newAuthorizer)": "the authorizer is now {0}" },
    // Balancer's pools only repeat the answer of their vault, and would each page for its change.
    onlyWith: "setAuthorizer(address)",
  },
  feeToSetter: { role: "fee setter", events: {}, onlyWith: "feeToSetter()" },
  accessControlManager: {
    role: "access control manager",
    events: { "NewAccessControlManager(address oldAccessControlManager, address newAccessControlManager)": null },
  },
}

/** The getters that return an address which can take a role whenever it likes, each with that role. */
export const PENDING_HOLDERS = {
  pendingOwner: "owner",
  nominatedOwner: "owner",
  pendingAdmin: "admin",
  pendingDefaultAdmin: "role admin",
  pendingGovernance: "governance",
  pendingGovernor: "governor",
}

export const HOLDER_PROPOSED = {
  "OwnershipTransferRequested(address indexed from, address indexed to)": "{0} offers ownership to {1}",
  "OwnerNominated(address indexed newOwner)": null,
  "NewPendingAdmin(address indexed newPendingAdmin)": null,
  "NewPendingAdmin(address indexed oldPendingAdmin, address indexed newPendingAdmin)": null,
  "DefaultAdminTransferScheduled(address indexed newAdmin, uint48 acceptSchedule)": null,
}

/** The events of multisigs from before the Safe. */
export const MULTISIG = {
  owners: { "OwnerAddition(address indexed owner)": null, "OwnerRemoval(address indexed owner)": null },
  threshold: { "RequirementChange(uint256 required)": null },
}

/** The events of the roles of OpenZeppelin 2. */
export const NAMED_ROLES = ["Minter", "Pauser"].map((role) => ({
  added: withUnindexed({ [`${role}Added(address indexed account)`]: `{0} is now a ${role.toLowerCase()}` }),
  removed: withUnindexed({ [`${role}Removed(address indexed account)`]: `{0} is no longer a ${role.toLowerCase()}` }),
}))

export const holders: Terms = {
  controlEvents: Object.assign(
    { ...HOLDER_PROPOSED, ...MULTISIG.owners, ...MULTISIG.threshold },
    ...Object.values(HOLDERS).map(({ events }) => events),
    ...NAMED_ROLES.flatMap(({ added, removed }) => [added, removed]),
  ),
  controlPrefixes: ["Owner", "ProxyOwner", "AddedOwner", "RemovedOwner"],
  functions: {
    control: {
      "setOwner(address)": "hands the ownership of {to} to {0}",
      "setAuthorizer(address)": "makes {0} the authorizer of {to}",
      "setFeeToSetter(address)": "makes {0} the fee setter of {to}",
      "setAdmin(address)": "makes {0} the admin of {to}",
      "setPendingAdmin(address)": "lets {0} become the admin of {to}",
      "_setPendingAdmin(address)": "lets {0} become the admin of {to}",
      "acceptAdmin()": "becomes the admin of {to}",
      "beginDefaultAdminTransfer(address)": "lets {0} become the admin of {to}",
    },
  },
}
