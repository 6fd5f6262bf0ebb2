import { Effect } from "effect"
import { counted } from "../../base/format.ts"
import type { DeliveryServices } from "../../flow/delivery/senders.ts"
import { type Cursor, formatCursor } from "../../model/cursor.ts"
import { OwnedNetwork } from "../../flow/ownership/owned-network.ts"
import { inSpan } from "../../plugin/tracing.ts"
import type { Invalidation, NewInvalidation, RolledBack } from "../../storage/storage.ts"
import { logRollback } from "./rollback-log.ts"
import { makeRetractions, type RetractionTask } from "./send-retractions.ts"

/** Matches retracted per transaction, which keeps it to about 5 ms. */
const STEP = 100

export const describeRollback = (from: Cursor): string => `rolling back to ${formatCursor(from)}`

/** Stores the invalidation for a reorg that the source found. Returns the last cursor that still holds. */
export const storeInvalidation = Effect.fnUntraced(function* ({ from, cause }: NewInvalidation) {
  const { owner, storage } = yield* OwnedNetwork
  yield* logRollback(`everything after ${formatCursor(from)} is no longer canonical: ${cause}`, "Warn")
  yield* storage.invalidate(owner, { from, cause })
  return from
})

/**
 * Carries out a stored invalidation: marks the matches after `from` as retracted, sends their retractions, and moves
 * the network's cursors back. Each step is stored, so a rollback can be interrupted at any point and restarted.
 *
 * @param reachesTag whether the journal is kept back to a tag, for a sink that waits for it. After a start, no node has told
 *   yet how far back that is, so the stored anchors decide whether the rollback stays within the journal.
 */
export const makeRollback = Effect.fnUntraced(function* (
  invalidation: Invalidation,
  journalDepth: number,
  reachesTag: boolean,
): Effect.fn.Return<RetractionTask, never, DeliveryServices> {
  const { network, owner, storage, metrics, onPublished } = yield* OwnedNetwork
  const retractions = yield* makeRetractions("rollback")

  const retractMatches = Effect.gen(function* () {
    let ended = 0
    while (true) {
      const step = yield* storage.retract(owner, STEP)
      ended += step.matches
      metrics.count("ended", step.matches)
      if (step.published > 0) yield* onPublished(step.feedPosition)
      if (step.done) break
      yield* Effect.yieldNow
    }
    if (ended > 0)
      yield* logRollback(`retracted ${counted(ended, "match", "matches")}; sending the retractions to the sinks`)
  })

  const run = Effect.gen(function* () {
    yield* retractMatches
    if (!(yield* retractions.run)) return false
    const isWithinJournal = reachesTag && (yield* storage.anchors(network, invalidation.from.primary, 1)).length > 0
    const result = yield* storage.rewind(owner, isWithinJournal ? Number.MAX_SAFE_INTEGER : journalDepth)
    metrics.count("invalidations", 1)
    if (result.gap !== null) metrics.count("journalGap", 1)
    if (!result.moved) metrics.count("checkpointKept", 1)
    yield* report(invalidation, result, journalDepth)
    for (const warning of result.warnings ?? []) yield* Effect.logWarning(warning)
    return true
  })

  const span = () => ({
    parents: [],
    attributes: {
      "blockwatcher.network": network,
      "blockwatcher.cursor": formatCursor(invalidation.from),
      "blockwatcher.cause": invalidation.cause,
    },
  })

  return {
    run: inSpan("take back", span, () => run),
    stop: retractions.stop,
  }
})

const report = Effect.fnUntraced(function* (
  { from }: Invalidation,
  { gap, moved, to }: RolledBack,
  journalDepth: number,
) {
  if (gap !== null) {
    yield* Effect.logError(
      `journal gap: rolled back to ${formatCursor(from)}, but the journal keeps only ${counted(journalDepth, "block")} before ` +
        `the checkpoint ${gap}: earlier matches are retracted only if they are still stored. A larger ` +
        `journal depth prevents it`,
    )
  }
  if (!moved) yield* logRollback(`the checkpoint had not passed ${formatCursor(from)}, so it does not move`)
  yield* logRollback(`rolled back to ${formatCursor(from)}${to === null ? "" : `; resuming from ${formatCursor(to)}`}`)
})
