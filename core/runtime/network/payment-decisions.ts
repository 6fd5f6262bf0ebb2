/* Carries out an operator's decisions about payments that are set aside. They need no pipeline, so they work during a pause. */
import { Effect } from "effect"
import { type NetworkFault, OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import type { WaitTerms } from "../../storage/committed-rows.ts"
import type { Decided, Decision } from "../../storage/operations/set-aside/decisions.ts"
import type { DeliveryRow } from "../../storage/storage.ts"
import { SupervisedNetwork } from "./supervised-network.ts"

/** Sends or discards the payment of a dead letter. */
export type Decide = (seq: number, state: Decision["state"]) => Effect.Effect<Decided, NetworkFault>

type Queueing = Effect.Effect<ReadonlyArray<DeliveryRow>, NetworkFault>

/** @param queue runs a write, and has the deliveries that it returns sent */
export const makeDecide = Effect.fnUntraced(function* (
  readWaitTerms: Effect.Effect<WaitTerms, NetworkFault>,
  queue: (write: Queueing) => Queueing,
): Effect.fn.Return<Decide, never, OwnedNetwork | SupervisedNetwork> {
  const { network, owner, storage, status, onPublished } = yield* OwnedNetwork
  const { condition } = yield* SupervisedNetwork
  return Effect.fnUntraced(function* (seq, state) {
    const terms = yield* readWaitTerms
    let decided!: Decided
    yield* queue(
      Effect.map(storage.decidePayment(owner, { ...terms, seq, state }), (result) => (decided = result).rows),
    )
    yield* onPublished(decided.feedPosition)
    // If no monitor reaches the ledger any more, only this makes the source tell how deep the block is.
    status.unconfirmed = yield* storage.oldestUnconfirmed(network)
    condition.pipeline?.wakeConfirmer()
    return decided
  }, Effect.uninterruptible)
})
