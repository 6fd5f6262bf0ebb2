import { Effect } from "effect"
import { type BlockTime, firstBlockAfter } from "../../../model/block-time.ts"
import type { NetworkFault, OwnedNetwork } from "../../ownership/owned-network.ts"
import { type KeyState, remindedAt, UNSTARTED } from "../../../rules/gates/alert-state.ts"
import { COMMIT_SIZE } from "../chunks.ts"
import type { StaleBatch } from "../stale-batch.ts"
import type { DueBlock, Fold, OpenSeries } from "../../../rules/gates/fold.ts"
import { isUnlisted } from "./key-lists.ts"
import { removeKeysDuringFold } from "./keys.ts"

/*
 * Fires absences and reminders. An index orders the keys by time, so none is read until one is due. A reminder changes its
 * key's row in place, and stores the earlier values in `alert_reminders` for a rollback. If a rollback takes back only
 * part of a block, or only the newer of two reminders, a number can come twice. Ids never do.
 *
 * Reminders go by the times of blocks, so catching up, slow reads and a backtest give the same ones as following the head.
 * A long gap between two blocks gives only one, and a new or changed `repeat` gives overdue alerts one in the next block.
 * Reminders stay if the event that resolves their alert is found late.
 */

/** The most keys that are due in one transaction. Each writes two rows besides its match. */
const EXPIRIES = COMMIT_SIZE / 2

/** What happens to the keys of a series when time passes: absences fire, or alerts get reminders. */
export interface Timer {
  readonly series: OpenSeries
  /** The field of the series that holds a lower bound for `startOf` of all its keys. */
  readonly oldest: "oldestSince" | "oldestReminded"
  /** The time from which a key waits. The key is due in the first block that is more than `waitMs` later. */
  readonly startOf: (state: KeyState) => number
  readonly waitMs: number
  /** Reads the keys that are due first. */
  readonly next: (limit: number) => Effect.Effect<ReadonlyArray<KeyState>, NetworkFault>
  readonly fire: (state: KeyState, block: DueBlock) => void
}

/** The time up to which no key of a timer is due. */
const deadlineOf = ({ series, oldest, waitMs }: Timer): number => series[oldest] + waitMs

export const timersOf = (
  { network, storage }: OwnedNetwork["Service"],
  fold: Fold,
  series: OpenSeries,
  repeatMs: number | null,
): ReadonlyArray<Timer> => {
  const timers: Array<Timer> = []
  if (series.gate.gate.type === "absence") {
    const { until = -Infinity, mayHaveClosed = false } = series.unread ?? {}
    // Late timers may run before a batch has started the clocks that a rollback stopped.
    const after = mayHaveClosed ? Math.max(UNSTARTED, until) : UNSTARTED
    timers.push({
      series,
      oldest: "oldestSince",
      startOf: ({ since }) => Math.max(since!, until),
      waitMs: series.gate.windowMs,
      next: (limit) => storage.waitingKeys(network, series.id, limit, after + 1),
      fire: (state, block) => fold.expire(series, state, block),
    })
  }
  if (repeatMs !== null) {
    timers.push({
      series,
      oldest: "oldestReminded",
      startOf: ({ firing }) => remindedAt(firing!),
      // A reminder is due after exactly `repeat` too.
      waitMs: repeatMs - 1,
      next: (limit) => storage.remindedKeys(network, series.id, limit),
      fire: (state, block) => fold.remind(series, state, block),
    })
  }
  return timers
}

interface Timeline {
  readonly blockAt: (primary: number) => Effect.Effect<BlockTime, StaleBatch>
  /** The first primary whose events of this series are still to come. Its timers stop before that. */
  readonly stopOf?: (series: OpenSeries) => number
  /** Stores the changes of the fold, which reach to the end of this primary. `fired` is set if timers fired there. */
  readonly store: (primary: number, fired?: DueBlock) => Effect.Effect<void, NetworkFault | StaleBatch>
}

/**
 * Runs timers from the primary `from` on. The returned function fires what is due up to the primary `to`, whose time is at
 * most `time`. All observations up to there must be folded.
 */
export const runTimers = (
  all: ReadonlyArray<Timer>,
  from: number,
  { blockAt, stopOf = () => Infinity, store }: Timeline,
) => {
  let timers = all.filter(({ series }) => from < stopOf(series))
  return Effect.fnUntraced(function* (to: number, time: number) {
    while (from <= to && timers.length > 0) {
      const timer = timers.reduce((a, b) => (deadlineOf(b) < deadlineOf(a) ? b : a))
      if (deadlineOf(timer) >= time) break
      yield* store(from)
      const { series, startOf } = timer
      const waiting = yield* timer.next(EXPIRIES)
      series[timer.oldest] = waiting.length === 0 ? Infinity : startOf(waiting[0]!)
      const deadline = deadlineOf(timer)
      if (deadline >= time || timers.some((other) => deadlineOf(other) < deadline)) continue
      const block = yield* firstBlockAfter(blockAt, deadline, { from, to })
      if (block === null) break
      if (block.primary >= stopOf(series)) {
        timers = timers.filter((other) => other !== timer)
        continue
      }
      // A list may have changed meanwhile. The hits of a removed key are ignored, so it only seems silent.
      if (waiting.some((state) => isUnlisted(series, state)) && (yield* removeKeysDuringFold(series))) continue
      from = block.primary
      for (const state of waiting) if (startOf(state) + timer.waitMs < block.time) timer.fire(state, block)
      yield* store(from, block)
    }
    from = Math.max(from, to + 1)
  })
}
