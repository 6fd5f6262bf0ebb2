import { Effect, Result, Stream } from "effect"
import { backoff } from "../../base/backoff.ts"
import { Conflict } from "../../definitions/error.ts"
import { endOf, nextOf } from "../../model/cursor.ts"
import { withReadOnlyAnswers } from "../../flow/pipeline/answers.ts"
import { type SourceRefused, SourceUnavailable } from "../../plugin/contract/error.ts"
import type { Anchor, Interest, Source, SourceBatch } from "../../plugin/contract/source.ts"

export interface ScanHandlers<E> {
  readonly onBatch: (batch: SourceBatch) => Effect.Effect<void, E>
  /** Called for primaries that cannot be read, and that no batch will cover. */
  readonly onUnreadable: (from: number, to: number, reason: string) => Effect.Effect<void, E>
  /** Called before a failed read is tried again. */
  readonly onRetry: (reason: string) => Effect.Effect<void, E>
  /** Makes the error for a primary that a reorg has replaced. By default it is that of a backtest. */
  readonly onReorg?: (primary: number) => Conflict
}

/** How often one primary must fail while the source answers otherwise, before its neighbours are tried. */
const ATTEMPTS = 2

/** After a failure, reads start with one primary and grow by this factor. That finds the one that fails. */
const GROWTH = 8

export const reorganised = (primary: number) =>
  new Conflict({ reason: `a reorg replaced block ${primary} during the backtest; run it again` })

/** Reads one primary for one interest, with the answers that the network has stored. */
export const scanPrimary = (
  source: Source<unknown>,
  network: string,
  primary: number,
  interest: Interest<unknown>,
  options: Pick<Parameters<Source<unknown>["scan"]>[0], "start" | "sampleEnd">,
) =>
  withReadOnlyAnswers(network, (answers) => {
    const interests = { version: 1, interests: [interest] }
    return Stream.runCollect(source.scan({ from: primary, to: primary, interests, answers, ...options }))
  })

/** Why the source was unavailable for a read; null if it worked. */
const failureOf = <E>(read: Effect.Effect<unknown, E | SourceUnavailable>) =>
  Effect.flatMap(Effect.result(read), (result) => {
    if (Result.isSuccess(result)) return Effect.succeed(null)
    const { failure } = result
    return failure instanceof SourceUnavailable ? Effect.succeed(failure.reason) : Effect.fail(failure)
  })

/**
 * Scans a range to its end. An outage is waited out. Primaries that keep failing while the source answers otherwise are
 * passed over. Fails if the batches turn out not to be of one fork.
 */
export const scanAll = Effect.fnUntraced(function* <E>(
  source: Source<unknown>,
  { from, to, ...request }: Parameters<Source<unknown>["scan"]>[0],
  { onBatch, onUnreadable, onRetry, onReorg = reorganised }: ScanHandlers<E>,
): Effect.fn.Return<void, E | Conflict | SourceRefused> {
  let next = from
  let last: Anchor | undefined

  /** Waits until the source answers, and returns whether it did at once. */
  const untilUp = Effect.gen(function* () {
    for (let failures = 1; ; failures++) {
      const reason = yield* failureOf<SourceRefused>(source.head ?? Effect.void)
      if (reason === null) return failures === 1
      yield* onRetry(reason)
      yield* Effect.sleep(backoff(250, 10_000, failures))
    }
  })

  const checkFork = Effect.gen(function* () {
    if (last === undefined || source.blockAt === undefined) return
    if ((yield* source.blockAt(last.primary)).hash !== last.hash) return yield* onReorg(last.primary)
  })

  const read = Effect.fnUntraced(function* (end: number) {
    const first = next
    // A scan links only its own batches.
    const take = Effect.fnUntraced(function* (batch: SourceBatch) {
      if (next === first) yield* checkFork
      yield* onBatch(batch)
      next = nextOf(batch.upTo)
      last = batch.resume.at(-1) ?? last
    })
    yield* Stream.runForEach(source.scan({ ...request, from: first, to: end }), take)
    // A source need not emit a batch for primaries without events.
    if (next <= end) yield* onBatch({ events: [], upTo: endOf(end), resume: [], interests: request.interests.version })
    next = end + 1
  })

  const isReadable = Effect.fnUntraced(function* (primary: number) {
    const probe = failureOf<SourceRefused>(Stream.runDrain(source.scan({ ...request, from: primary, to: primary })))
    do if ((yield* probe) === null) return true
    while (!(yield* untilUp))
    return false
  })

  /**
   * Finds the last of the unreadable primaries that begin with `next`. They are taken to be consecutive, as pruned ones
   * are.
   */
  const lastUnreadable = Effect.gen(function* () {
    let bad = next
    let good = to + 1
    for (let step = 1; good - bad > 1; step *= GROWTH) {
      const primary = good > to ? Math.min(to, bad + step) : Math.floor((bad + good) / 2)
      if (yield* isReadable(primary)) good = primary
      else bad = primary
    }
    return bad
  })

  let span = Infinity
  let failures = 0
  while (next <= to) {
    const reason = yield* failureOf<E | Conflict | SourceRefused>(read(Math.min(to, next + span - 1)))
    if (reason === null) {
      span *= GROWTH
      failures = 0
      continue
    }
    yield* onRetry(reason)
    if (!(yield* untilUp)) continue
    // The chain may have become shorter than the range.
    if (source.head !== undefined && (yield* Effect.orElseSucceed(source.head, () => ({ latest: to }))).latest < to)
      return yield* onReorg(to)
    failures = span === 1 ? failures + 1 : 0
    span = 1
    if (failures < ATTEMPTS) {
      yield* Effect.sleep(backoff(250, 10_000, failures + 1))
      continue
    }
    const end = yield* lastUnreadable
    failures = 0
    // A neighbour may have been readable only because the trouble is over.
    if (yield* isReadable(next)) continue
    yield* onUnreadable(next, end, reason)
    next = end + 1
    span = Infinity
  }
  while ((yield* failureOf<Conflict | SourceRefused>(checkFork)) !== null && !(yield* untilUp)) continue
})
