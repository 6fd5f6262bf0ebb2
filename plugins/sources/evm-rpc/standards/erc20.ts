import { erc721 } from "./erc721.ts"
import { getter, SOMEBODY, standard } from "./standard.ts"

export const erc20 = standard({
  description: "an ERC-20 token",
  noun: "token",
  probes: {
    totalSupply: getter("totalSupply()", "uint256"),
    balanceOf: getter("balanceOf(address)", "uint256", SOMEBODY),
    allowance: getter("allowance(address,address)", "uint256", SOMEBODY, SOMEBODY),
    ...erc721.probes,
  },
  matches: (evidence) => !erc721.matches!(evidence) && evidence.has("totalSupply", "balanceOf", "allowance"),
  traits: [],
  control: null,
  functions: {
    approval: {
      "approve(address,uint256)": "lets {0} spend {1:amount}",
      "approve(address,address,uint160,uint48)": "lets {1} spend {2:amount} by way of {to}",
      "increaseAllowance(address,uint256)": "lets {0} spend {1:amount} more",
    },
    mint: { "mint(address,uint256)": "mints {1:amount} for {0}" },
    transfer: {
      "transfer(address,uint256)": "transfers {1:amount} to {0}",
      "transferFrom(address,address,uint256)": "transfers {2:amount} from {0} to {1}",
    },
  },
})
