import { getter, standard } from "./standard.ts"

/** A price feed with Chainlink's interface. */
export const priceFeed = standard({
  description: "a price feed",
  noun: "feed",
  probes: {
    decimals: getter("decimals()", "uint8"),
    latestRoundData: getter("latestRoundData()", "uint80, int256, uint256, uint256, uint80"),
    description: getter("description()", "string"),
  },
  // A feed without an answer reverts.
  matches: ({ has, holds }) =>
    has("decimals") && (has("latestRoundData") || (has("description") && holds("latestRoundData()"))),
  traits: [],
  control: null,
})
