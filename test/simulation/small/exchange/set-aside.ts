/* What the operator does with the partner's deposits that were on their way when their monitors were deleted. */
import { Effect } from "effect"
import { DeadLetters, type Match } from "../../../../core/index.ts"
import type { PaymentEvent } from "../oracle.ts"
import type { Scene } from "../scene.ts"
import { PARTNER } from "./rollout.ts"

/** Sends them if the partner is back after a rollback, and otherwise discards them. No other payment may need the operator. */
export const decideSetAside = Effect.fnUntraced(function* ({ chain, oracle, reach }: Scene) {
  const letters = yield* DeadLetters
  const isDue = oracle.memberships.get(PARTNER)?.dueFrom !== Infinity
  const { items } = yield* letters.list({ first: 1000, after: null })
  for (const { node } of items) {
    if (node.setAside === undefined) continue
    const { event } = JSON.parse(node.payload!) as Match<PaymentEvent>
    if (event.payment!.to !== chain.addressOf(PARTNER)) continue
    const sends = isDue && node.replayable
    reach(`a deposit that is set aside, and ${sends ? "sent" : "discarded"}`)
    // One decision ends all letters of a payment.
    yield* Effect.catchTag(sends ? letters.replay(node.id) : letters.discard(node.id), "NotFound", () => Effect.void)
  }
})
