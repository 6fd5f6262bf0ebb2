import { ZERO_ADDRESS } from "../wire/values.ts"
import { erc20 } from "./erc20.ts"
import { getter, standard } from "./standard.ts"

export const erc4626 = standard({
  description: "an ERC-4626 vault",
  noun: "vault",
  refines: "erc20",
  probes: {
    ...erc20.probes,
    asset: getter("asset()", "address"),
    convertToAssets: getter("convertToAssets(uint256)", "uint256", 1),
  },
  matches: (evidence) =>
    erc20.matches!(evidence) && evidence.has("asset", "convertToAssets") && evidence.value("asset") !== ZERO_ADDRESS,
  traits: [],
  control: null,
})
