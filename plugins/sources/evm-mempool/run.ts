import { Effect } from "effect"
import { endOf, type SourceOutcome, type SourceRefused, type SourceRun } from "../../../core/plugin/index.ts"
import { compileRouting, eventsOf, type Routing } from "./events.ts"
import type { PendingFeed } from "./feed.ts"
import type { PendingTransaction } from "./pending.ts"
import type { Selector } from "./selector.ts"

/** Transactions per batch. */
const BATCH = 1000

/**
 * Emits pending transactions as they arrive, numbered on from `resume`. The number only gives the order of arrival:
 * transactions that were pending while the network was stopped are missed.
 */
export const runMempool = Effect.fnUntraced(function* (
  feed: PendingFeed,
  run: SourceRun<Selector>,
): Effect.fn.Return<SourceOutcome, SourceRefused> {
  let arrivals = run.resume.cursor.primary
  let routing: Routing | null = null
  let hasWarned = false

  const emit = Effect.fnUntraced(function* (pending: ReadonlyArray<PendingTransaction>) {
    const interests = yield* run.interests
    if (routing?.version !== interests.version) routing = compileRouting(interests)
    const { transactions, version } = routing
    const unreadable = hasWarned ? undefined : pending.find(({ calls }) => calls.length === 0)
    if (unreadable !== undefined) {
      hasWarned = true
      yield* Effect.logWarning(
        `pending transactions such as ${unreadable.hash} have a type whose calls this release cannot read, so they match no monitor; upgrade blockwatcher`,
      )
    }
    const events = pending.flatMap((one) => eventsOf(one, ++arrivals, transactions))
    yield* run.head(endOf(arrivals))
    yield* run.emit({ events, upTo: endOf(arrivals), resume: [], interests: version })
    yield* Effect.yieldNow
  })

  let reported: string | null = null
  const report = (error: string | null) =>
    Effect.suspend(() => {
      if (error === reported) return Effect.void
      reported = error
      return run.trouble(error)
    })

  yield* run.head(endOf(arrivals))
  for (;;) {
    const pending = yield* feed.next
    for (let i = 0; i < pending.length; i += BATCH) yield* emit(pending.slice(i, i + BATCH))
    yield* report(feed.error)
    if (feed.error === null)
      yield* run.polled?.({ latest: arrivals, confirmed: arrivals, intervalMs: feed.longestWaitMs }) ?? Effect.void
    yield* feed.wait
  }
})
