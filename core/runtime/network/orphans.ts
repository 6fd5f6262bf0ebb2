import { Clock, Effect, Stream } from "effect"
import { deadRetractionsOf, isResendable, sinksWithDeadRetractions } from "../../flow/delivery/dead-retractions.ts"
import type { StorageError } from "../../storage/error.ts"
import { Storage } from "../../storage/storage.ts"

/** Matches that are no longer canonical and that a receiver may still hold, because their retractions are undelivered. */
export interface Orphans {
  readonly sink: string
  readonly matches: number
  /** How many of their retractions are not sent unless an operator calls `offerRetractions`. */
  readonly needOfferRetractions: number
}

/** Queued retractions count once the queue is this old, in ms: a healthy sink has some during every reorg. */
const OVERDUE_MS = 5_000

const PAGE = 256

/**
 * Counts the retractions at the front of a queue. Retractions of delivered matches are at the front, because the
 * reorg cancelled the matches that were queued after them.
 */
const countQueued = Effect.fnUntraced(function* (network: string, sink: string) {
  const storage = yield* Storage
  let count = 0
  let afterSeq = 0
  while (true) {
    const page = yield* storage.undelivered(network, sink, { afterSeq, limit: PAGE })
    count += page.filter(({ kind }) => kind === "retracted").length
    const last = page[PAGE - 1]
    if (last?.kind !== "retracted") return count
    afterSeq = last.seq
    yield* Effect.yieldNow
  }
})

/**
 * Counts, for each sink, the matches that its receiver may still hold because their retractions are dead or overdue.
 * @param queues the sinks with undelivered rows, and when the oldest was written, in ms
 */
export const countOrphans = Effect.fnUntraced(function* (
  network: string,
  queues: ReadonlyArray<{ readonly sink: string; readonly since: number }>,
): Effect.fn.Return<ReadonlyArray<Orphans>, StorageError, Storage> {
  const storage = yield* Storage
  const now = yield* Clock.currentTimeMillis
  const overdue = queues.filter(({ since }) => now - since >= OVERDUE_MS).map(({ sink }) => sink)
  const orphans: Array<Orphans> = []
  for (const sink of new Set([...overdue, ...(yield* sinksWithDeadRetractions(storage, network))])) {
    const dead = yield* deadRetractionsOf(storage, network, sink).pipe(
      Stream.filter(({ laterLife }) => laterLife === "none" || laterLife === "unknown"),
      Stream.runCollect,
    )
    const matches = dead.length + (overdue.includes(sink) ? yield* countQueued(network, sink) : 0)
    if (matches === 0) continue
    const givenUp = dead.filter((each) => !isResendable(each) && !each.autoReplay)
    orphans.push({ sink, matches, needOfferRetractions: givenUp.length })
  }
  return orphans
})
