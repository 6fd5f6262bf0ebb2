import { Effect } from "effect"
import { Probation } from "../delivery/attempt-policy.ts"
import type { NetworkFault } from "../ownership/owned-network.ts"
import type { Storage } from "../storage/storage.ts"
import { type BulkReplay, chooseLetters, type Chosen, countSkipped } from "./choose-letters.ts"
import type { Replays } from "./replays.ts"
import { Skipped } from "./skipped.ts"

export interface BulkOutcome {
  readonly delivered: number
  /** Kept, with the new reason. */
  readonly failed: number
  /** Unchanged. */
  readonly skipped: number
  /** The distinct reasons for skipping, each with what to do. */
  readonly whySkipped: ReadonlyArray<string>
  /**
   * The `after` for the next call: just before the first replayable dead letter that was skipped, or else the last one
   * that was chosen. Null if none remains.
   */
  readonly end: number | null
}

/**
 * Replays dead letters, oldest first, sequentially per sink and concurrently across sinks. A sink that is down costs
 * one delivery's retries and three more attempts. Its other dead letters are skipped, like those that cannot be
 * replayed.
 */
export const replayAll = Effect.fnUntraced(function* (
  replays: Replays,
  what: BulkReplay,
): Effect.fn.Return<BulkOutcome, NetworkFault, Storage> {
  const skipped = new Skipped()
  const { letters, end: chosen, passed } = yield* chooseLetters(what)
  let firstLeft: number | null = null
  let delivered = 0
  let failed = 0
  const toSink = (ofSink: ReadonlyArray<Chosen>) => {
    const policy = new Probation()
    return Effect.forEach(
      ofSink,
      (letter) =>
        Effect.map(replays.send(letter, policy), (replayed) => {
          if (replayed._tag === "Delivered") delivered++
          else if (replayed._tag === "Dead") failed++
          else if (replayed._tag === "Left") {
            skipped.add(replayed.reason)
            firstLeft = Math.min(firstLeft ?? letter.died, letter.died)
          }
          // `countSkipped` counts those that were retracted in the meantime.
          else if (replayed.why === "NOT_FOUND") skipped.gone()
        }),
      { discard: true },
    )
  }
  yield* Effect.forEach(Map.groupBy(letters, ({ sink }) => sink).values(), toSink, {
    concurrency: "unbounded",
    discard: true,
  })
  const end = firstLeft === null ? chosen : firstLeft - 1
  yield* countSkipped(passed, what.after, end, skipped)
  yield* Effect.logInfo(`replayed dead letters: ${delivered} delivered, ${failed} failed, ${skipped.count} skipped`)
  return { delivered, failed, skipped: skipped.count, whySkipped: [...skipped.reasons], end }
})
