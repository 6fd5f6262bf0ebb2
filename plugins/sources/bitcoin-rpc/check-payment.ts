import { Effect, Schema } from "effect"
import type { PaymentClaim, Source } from "../../../core/plugin/index.ts"
import { readClaim, scanShows } from "../../shared/claims.ts"
import type { Selector } from "./selector.ts"

const Output = Schema.Struct({ kind: Schema.Literal("output"), to: Schema.String })

/** Looks for a payment among the outputs of its block. Their list is complete, because a block's body is checked against its header. */
export const checkPayment = Effect.fnUntraced(function* (scan: Source<Selector>["scan"], claim: PaymentClaim) {
  const { kind, to } = yield* readClaim(claim, Output)
  // The scan has just read that list from the node.
  if (claim.isScanned) return "paid"
  const selector: Selector = { kind, to, coinbase: true, include: ["payment"] }
  return (yield* scanShows(scan, selector, claim, ["to", "value"])) ? "paid" : "unpaid"
})
