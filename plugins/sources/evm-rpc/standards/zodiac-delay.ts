import { getter, standard } from "./standard.ts"

/** Zodiac's Delay modifier, which is also the account recovery of Safe{Wallet}. */
export const zodiacDelay = standard({
  description: "a Zodiac Delay module",
  noun: "Delay module",
  probes: { txCooldown: getter("txCooldown()", "uint256"), queueNonce: getter("queueNonce()", "uint256") },
  traits: [],
  control: { changes: {}, blindSpot: null },
  queues: [
    {
      name: "zodiac-delay",
      added: "TransactionAdded(uint256,bytes32,address,uint256,bytes,uint8)",
      steps: [],
      cancellations: { "setTxNonce(uint256)": "cancels the calls before nonce {0:number} that wait in {to}" },
    },
  ],
})
