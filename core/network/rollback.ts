import { Effect } from "effect"
import { OwnedNetwork } from "../delivery/owned-network.ts"
import type { DeliveryServices } from "../delivery/services.ts"
import { untilStored } from "../delivery/until-stored.ts"
import { type Cursor, formatCursor } from "../model/cursor.ts"
import { inSpan } from "../plugin/tracing.ts"
import { type Invalidation, type NewInvalidation, type Rewound, Storage } from "../storage/storage.ts"
import { makeRetractions, type RetractionTask } from "./send-retractions.ts"

/** Matches that end in one transaction: keeps it to about 5 ms. */
const STEP = 100

/** What an invalidation does, in words. */
export const describeRollback = (from: Cursor): string => `takes back everything behind ${formatCursor(from)}`

/** Stores the invalidation for a reorganisation that the source found. Returns the last cursor that still holds. */
export const storeInvalidation = Effect.fnUntraced(function* ({ from, cause }: NewInvalidation) {
  const storage = yield* Storage
  const { owner, status } = yield* OwnedNetwork
  yield* Effect.logWarning(`the chain took back everything behind ${formatCursor(from)}: ${cause}`)
  yield* storage.invalidate(owner, { from, cause }).pipe(untilStored(status))
  return from
})

/**
 * Carries out a recorded invalidation (semantics, 'Invalidation', steps 2 to 4): ends the matches behind `from`, sends
 * their retractions, all sinks at once, and moves the pipeline's row back. Each step stands in rows, so that it may be
 * left at any point and begun again.
 */
export const makeRollback = Effect.fnUntraced(function* (
  invalidation: Invalidation,
  journalDepth: number,
): Effect.fn.Return<RetractionTask, never, DeliveryServices> {
  const storage = yield* Storage
  const { network, owner, status, metrics, onShown } = yield* OwnedNetwork
  const retractions = yield* makeRetractions("rewind")

  const endMatches = Effect.gen(function* () {
    let ended = 0
    while (true) {
      const step = yield* storage.retract(owner, STEP).pipe(untilStored(status))
      ended += step.matches
      metrics.count("ended", step.matches)
      if (step.shown > 0) yield* onShown(step.feedPosition)
      if (step.done) break
      yield* Effect.yieldNow
    }
    if (ended > 0) yield* Effect.logInfo(`${ended} matches have ended; sinks that may have heard of them are told`)
  })

  const run = Effect.gen(function* () {
    yield* endMatches
    if (!(yield* retractions.run)) return false
    const rewound = yield* storage.rewind(owner, journalDepth).pipe(untilStored(status))
    metrics.count("invalidations", 1)
    if (rewound.gap !== null) metrics.count("journalGap", 1)
    if (!rewound.moved) metrics.count("rewindsRefused", 1)
    yield* report(invalidation, rewound, journalDepth)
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

const report = Effect.fnUntraced(function* ({ from }: Invalidation, { gap, moved, to }: Rewound, journalDepth: number) {
  if (gap !== null) {
    yield* Effect.logError(
      `journal gap: taken back to ${formatCursor(from)}, but from the checkpoint ${gap} the journal ` +
        `reaches back ${journalDepth} only: what was delivered before that is not retracted. A larger journal depth ` +
        `prevents it`,
    )
  }
  if (!moved) {
    yield* Effect.logInfo(`the checkpoint stays where it is: it is not behind ${formatCursor(from)}`)
  }
  yield* Effect.logInfo(
    `everything behind ${formatCursor(from)} is taken back${to === null ? "" : `; goes on from ${formatCursor(to)}`}`,
  )
})
