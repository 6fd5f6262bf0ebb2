import { Effect, Schema } from "effect"
import type { PaymentClaim, Source } from "../../../core/plugin/index.ts"
import { readClaim, scanShows } from "../../shared/claims.ts"
import type { Selector } from "./selector.ts"

const direction = Schema.Literals(["in", "out"])

const Change = Schema.Union([
  Schema.Struct({ kind: Schema.Literal("native_balance"), direction, address: Schema.String }),
  Schema.Struct({ kind: Schema.Literal("token_balance"), direction, owner: Schema.String, mint: Schema.String }),
])

/**
 * Looks for a payment among the changes of its receiver's balance. It never answers `unpaid`, because nothing shows that a
 * node has returned all of a block's transactions and their balances.
 */
export const checkPayment = Effect.fnUntraced(function* (scan: Source<Selector>["scan"], claim: PaymentClaim) {
  const selector: Selector = { ...(yield* readClaim(claim, Change)), include: ["payment"] }
  // The scan has just read the transaction and its balances from the node, and Solana has no other record of it.
  if (claim.isScanned) return "paid"
  // The whole block is read only if the node's index of signatures lacks the payment.
  for (const thorough of [false, true])
    if (yield* scanShows<Selector>((range) => scan({ ...range, thorough }), selector, claim, ["value"])) return "paid"
  return "doubted"
})
