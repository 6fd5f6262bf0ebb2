/* Hands the program's actions the matches that did not become events with their commit: dead letters, and a backlog. */
import { Effect } from "effect"
import { OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import { readPassedWait } from "../../flow/pipeline/passed-wait.ts"
import { covers } from "../../model/wait-order.ts"
import type { WaitTerms } from "../../storage/committed-rows.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import type { DeliveryOutcome } from "../../storage/storage.ts"
import { outboxSinkOf } from "../../storage/operations/outbox.ts"
import { SupervisedNetwork } from "./supervised-network.ts"

/** Rows per transaction, which keeps it to about 5 ms. */
const BACKLOG_STEP = 256

export const makeOutboxDeliveries = Effect.gen(function* () {
  const owned = yield* OwnedNetwork
  const { owner, storage, metrics } = owned
  const { waits, condition } = yield* SupervisedNetwork

  /**
   * Tells which recipients must wait for such a match, which may have been read with fewer confirmations than the network has
   * now. If a wait of 12 moves from an action to the network at head 105, a replay of block 100 still waits for block 112.
   */
  const readWaitTerms = Effect.map(
    Effect.provideService(readPassedWait, OwnedNetwork, owned),
    (passedWait): WaitTerms => ({
      mustWait: (recipient) =>
        waits.ofNetwork === null || !covers(passedWait, waits.ofNetwork) || waits.of(recipient) !== 0,
    }),
  )

  /**
   * Moves the outbox sink's own unconfirmed rows into its backlog, because the confirmer would pass them to a worker. Only a
   * process without an outbox stores them. `readWaitTerms` makes them wait again, for each action.
   */
  const moveUnconfirmedToBacklog = Effect.gen(function* () {
    const page = { recipient: OUTBOX_SINK, upTo: Number.MAX_SAFE_INTEGER, limit: BACKLOG_STEP }
    while ((yield* storage.oldestUnconfirmed(owner.network)).some(({ recipient }) => recipient === OUTBOX_SINK))
      yield* Effect.andThen(storage.releaseConfirmed(owner, page), Effect.yieldNow)
  })

  return {
    readWaitTerms,
    /** Delivers the backlog that a process without an outbox left for the outbox sink. Call it before a pipeline opens. */
    deliverBacklog: Effect.gen(function* () {
      if (storage.outbox === undefined || outboxSinkOf(storage) === undefined) return
      yield* moveUnconfirmedToBacklog
      const terms = yield* readWaitTerms
      while ((yield* storage.outbox.deliverBacklog(owner, BACKLOG_STEP, terms)) >= BACKLOG_STEP) yield* Effect.yieldNow
    }),
    /** Stores the replay of a dead letter of the outbox sink with its event. Returns false if it is no longer a dead letter. */
    replay: Effect.fnUntraced(function* (outcome: DeliveryOutcome) {
      const { sink, replayed } = storage.outbox!
      if (!(yield* replayed(owner, outcome, yield* readWaitTerms))) return false
      metrics.count("deliveries", 1, { sink, kind: "match", outcome: outcome.state })
      condition.pipeline?.wakeConfirmer()
      return true
    }),
  }
})
