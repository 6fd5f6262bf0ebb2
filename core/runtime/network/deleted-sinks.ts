import { Clock, Effect } from "effect"
import { OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import { type DeliveryOutcome, Storage } from "../../storage/storage.ts"
import { letterReason } from "../../storage/letter-reason.ts"

/** Rows per transaction, which keeps it to a few ms. */
const PAGE = 512

/**
 * Turns a network's undelivered rows for deleted sinks into dead letters. An owner commits such rows until it learns
 * that another process has deleted the sink. Run it while no pipeline is open.
 */
export const settleDeletedSinks = Effect.gen(function* () {
  const storage = yield* Storage
  const { network, owner, metrics, sinkHandle } = yield* OwnedNetwork
  const unknown = (yield* storage.sinksWithBacklog(network)).filter((sink) => sinkHandle(sink).isMissing)
  if (unknown.length === 0) return
  // This process may just not know a new sink yet.
  const stored = new Set((yield* storage.resources).sinks.map(({ definition }) => definition.id))
  for (const sink of unknown.filter((id) => !stored.has(id))) {
    const reason = letterReason.sink_missing(sink)
    yield* Effect.logWarning(`undelivered events become dead letters: ${reason}`).pipe(Effect.annotateLogs({ sink }))
    for (let afterSeq = 0; ;) {
      const rows = yield* storage.undelivered(network, sink, { afterSeq, limit: PAGE })
      if (rows.length === 0) break
      const dead = rows.map((row) => {
        const outcome: DeliveryOutcome = {
          seq: row.seq,
          state: "dead",
          attempts: row.attempts,
          reason,
          cause: "permanent",
        }
        return { item: { row }, outcome }
      })
      yield* storage.settle(owner, { outcomes: dead.map(({ outcome }) => outcome), offered: [] })
      metrics.settled(dead, yield* Clock.currentTimeMillis)
      afterSeq = rows.at(-1)!.seq
    }
  }
})
