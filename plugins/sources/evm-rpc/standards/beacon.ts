import { UPGRADED } from "./proxies.ts"
import { getter, standard } from "./standard.ts"

export const beacon = standard({
  description: "a beacon",
  noun: "beacon",
  probes: { implementation: getter("implementation()", "address") },
  matches: ({ has, holds, proxies }) => proxies.length === 0 && has("implementation") && holds("upgradeTo(address)"),
  traits: ["knownWhole", "knownSettings", "plumbing"],
  control: { changes: {}, blindSpot: null },
  controlEvents: UPGRADED,
})
