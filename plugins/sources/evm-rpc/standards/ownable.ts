import { ZERO_ADDRESS } from "../wire/values.ts"
import { getter, standard, withUnindexed } from "./standard.ts"

export const OWNER_CHANGED = withUnindexed({
  "OwnershipTransferred(address indexed previousOwner, address indexed newOwner)": (args) =>
    args[1]!.value.includes(ZERO_ADDRESS)
      ? "{0} gave up ownership, and nobody has it now"
      : "the owner is now {1}, was {0}",
})

export const OWNER_PROPOSED = {
  "OwnershipTransferStarted(address indexed previousOwner, address indexed newOwner)": "{0} offers ownership to {1}",
}

/** OpenZeppelin's Ownable. holders.ts has the terms of other libraries. */
export const ownable = standard({
  description: "an owner",
  noun: null,
  probes: { owner: getter("owner()", "address") },
  traits: ["feature"],
  control: { changes: {}, blindSpot: null },
  controlEvents: { ...OWNER_CHANGED, ...OWNER_PROPOSED },
  functions: {
    control: {
      "transferOwnership(address)": "hands the ownership of {to} to {0}",
      "acceptOwnership()": "accepts the ownership of {to}",
      "renounceOwnership()": "gives up the ownership of {to}",
    },
  },
})
