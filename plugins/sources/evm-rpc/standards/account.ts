import { standard } from "./standard.ts"

/** An address that a key controls, with or without a delegation under EIP-7702. */
export const account = standard({
  description: "an account",
  noun: "account",
  probes: {},
  matches: ({ hasCode, proxies }) => !hasCode || proxies[0]?.kind === "eip-7702",
  traits: ["knownWhole", "wallet", "executes", "selfGoverned", "knownSettings", "noOtherSettings"],
  control: { rule: () => "obeys a single key", changes: {}, blindSpot: null },
})
