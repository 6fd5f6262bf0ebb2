import { getter, standard } from "./standard.ts"

export const erc721 = standard({
  description: "an ERC-721 collection",
  noun: "collection",
  probes: {
    isErc721: getter("supportsInterface(bytes4)", "bool", "0x80ac58cd"),
    isAnything: getter("supportsInterface(bytes4)", "bool", "0xffffffff"),
  },
  matches: ({ value }) => value("isErc721") === true && value("isAnything") !== true,
  traits: [],
  control: null,
  otherEvents: {
    "ApprovalForAll(address,address,bool)": (args) =>
      `{0} ${args[2]!.value === "true" ? "lets" : "no longer lets"} {1} move all its tokens`,
  },
  functions: {
    approval: { "setApprovalForAll(address,bool)": "{1:lets} {0} move all its tokens of {to}" },
    transfer: {
      "safeTransferFrom(address,address,uint256)": "transfers NFT #{2:id} of {to} from {0} to {1}",
      "safeTransferFrom(address,address,uint256,bytes)": "transfers NFT #{2:id} of {to} from {0} to {1}",
    },
  },
})
