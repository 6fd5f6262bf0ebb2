import { ownable } from "./ownable.ts"
import { standard } from "./standard.ts"

/** OpenZeppelin's ProxyAdmin. Each of its functions changes the proxy that is the first argument. */
export const proxyAdmin = standard({
  description: "a ProxyAdmin",
  noun: "ProxyAdmin",
  probes: ownable.probes,
  matches: ({ has, holds }) => has("owner") && holds("upgradeAndCall(address,address,bytes)"),
  traits: ["knownWhole", "knownSettings", "plumbing"],
  control: { changes: {}, blindSpot: null },
  functions: {
    upgrade: {
      "upgrade(address,address)": "upgrades {0} to {1} by way of {to}",
      "upgradeAndCall(address,address,bytes)": "upgrades {0} to {1} by way of {to}{2:call}",
    },
    control: { "changeProxyAdmin(address,address)": "makes {1} the admin of {0} by way of {to}" },
  },
})
