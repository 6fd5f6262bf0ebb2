import { getter, standard } from "./standard.ts"
import { delayRule } from "./timelock.ts"

const COOLDOWN = getter("txCooldown()", "uint256")

/** Zodiac's Delay modifier, which is also the account recovery of Safe{Wallet}. Its modules are its proposers. */
export const zodiacDelay = standard({
  description: "a Zodiac Delay module",
  noun: "Delay module",
  refines: "zodiac-module",
  probes: { txCooldown: COOLDOWN, queueNonce: getter("queueNonce()", "uint256") },
  traits: ["knownWhole"],
  control: {
    rule: ({ txCooldown }) => delayRule(Number(txCooldown)),
    // Its owner can remove the cooldown at once.
    delayOf: (role, { txCooldown }) => (role === "module" ? Number(txCooldown) : 0),
    changes: {
      "delay-changed": [
        {
          value: { name: "cooldown", from: [COOLDOWN], unit: "s" },
          events: { "TxCooldownSet(uint256 cooldown)": "the cooldown is now {0:seconds}" },
        },
        // A longer expiration, or none, lets calls run that had expired.
        {
          value: { name: "expiration", from: [getter("txExpiration()", "uint256")], unit: "s" },
          events: { "TxExpirationSet(uint256 expiration)": "the expiration is now {0:seconds}" },
        },
      ],
    },
    blindSpot: {
      text: (delays) =>
        `Before Delay 1.1, a cooldown of ${delays} that is lowered and restored between two readings is not seen.`,
    },
  },
  functions: {
    control: {
      "setTxCooldown(uint256)": "sets the cooldown of {to} to {0:seconds}",
      "setTxExpiration(uint256)": "sets the expiration of {to} to {0:seconds}",
    },
  },
  queues: [
    {
      name: "zodiac-delay",
      added: "TransactionAdded(uint256,bytes32,address,uint256,bytes,uint8)",
      steps: [],
      cancellations: { "setTxNonce(uint256)": "cancels the calls before nonce {0:number} that wait in {to}" },
      canceller: { getter: "owner" },
    },
  ],
})
