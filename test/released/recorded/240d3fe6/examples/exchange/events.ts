import { EventType } from "blockwatcher"
import { Schema } from "effect"

const Movement = Schema.Struct({
  /** The ledger entry. */
  entry: Schema.String,
  customer: Schema.String,
  /** Negative for a reversal. Encoded as a decimal string in JSON. */
  amount: Schema.BigInt,
})

/** An account was credited. */
export const DepositCredited = EventType.make({ name: "deposit-credited", version: 1, schema: Movement })

/** A credit was reversed because its deposit was retracted. */
export const DepositReversed = EventType.make({ name: "deposit-reversed", version: 1, schema: Movement })
