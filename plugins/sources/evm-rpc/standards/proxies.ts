import { type Terms, withUnindexed } from "./standard.ts"

/* The terms of proxies, behind which a contract of any kind can be. inspection/proxies.ts recognises them. */

export const UPGRADED = withUnindexed({ "Upgraded(address indexed implementation)": "the implementation is now {0}" })
export const BEACON_UPGRADED = "BeaconUpgraded(address indexed beacon)"
export const ADMIN_CHANGED = "AdminChanged(address previousAdmin, address newAdmin)"
export const DIAMOND_CUT =
  "DiamondCut((address facet,uint8 action,bytes4[] selectors)[] cuts, address init, bytes data)"
export const ZKSYNC_CUT =
  "DiamondCut((address facet,uint8 action,bool isFreezable,bytes4[] selectors)[] cuts, address init, bytes data)"
export const ADDRESS_SET = "AddressSet(string indexed name, address newAddress, address oldAddress)"

/** The events with which the proxies of Compound and Aragon announce an upgrade. */
export const RARER = {
  "NewImplementation(address oldImplementation, address newImplementation)": "the implementation is now {1}, was {0}",
  "NewPendingImplementation(address oldPendingImplementation, address newPendingImplementation)": null,
  "SetApp(bytes32 indexed namespace, bytes32 indexed appId, address app)": null,
}

export const proxies: Terms = {
  controlEvents: {
    ...UPGRADED,
    ...RARER,
    [BEACON_UPGRADED]: "the beacon is now {0}",
    [ADMIN_CHANGED]: "the admin is now {1}, was {0}",
    [DIAMOND_CUT]: null,
    [ZKSYNC_CUT]: null,
    [ADDRESS_SET]: "the address is now {1}, was {2}",
  },
  functions: {
    upgrade: {
      "upgradeTo(address)": "upgrades {to} to {0}",
      "upgradeToAndCall(address,bytes)": "upgrades {to} to {0}{1:call}",
      "setImplementation(address)": "upgrades {to} to {0}",
      "_setImplementation(address)": "upgrades {to} to {0}",
      "_setImplementation(address,bool,bytes)": "upgrades {to} to {0}",
      "_setPendingImplementation(address)": "prepares an upgrade of {to} to {0}",
      "diamondCut((address,uint8,bytes4[])[],address,bytes)": "changes the facets of {to}",
    },
    control: { "changeAdmin(address)": "makes {0} the admin of {to}" },
  },
}
