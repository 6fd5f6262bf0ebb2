import { Effect } from "effect"
import { firstBlockAfter } from "../../model/block-time.ts"
import { compareCursors, type Cursor, endOf, nextOf } from "../../model/cursor.ts"
import { type NetworkFault, OwnedNetwork } from "../../ownership/owned-network.ts"
import type { Anchor, SourceBatch } from "../../plugin/source.ts"
import { MINT } from "../chunks.ts"
import type { MatchReport } from "../matcher.ts"
import type { BlockTimes } from "./block-times.ts"
import type { ClockStart } from "./clock-start.ts"
import type { Changes, Fold, OpenSeries } from "./fold.ts"
import { isUnlisted } from "./key-lists.ts"
import { isObservation, type Item, justBefore, pieces } from "./pieces.ts"
import { deadlineOf, timersOf } from "./timers.ts"

/** The most keys that are due in one transaction. Each writes two rows besides its match. */
const EXPIRIES = MINT / 2

/** A batch on its way through the gates. */
export interface Pass {
  readonly batch: SourceBatch
  /** The end of the previous batch. */
  readonly before: Cursor
  readonly fold: Fold
  readonly blocks: BlockTimes
  /** By monitor. */
  readonly open: ReadonlyMap<string, OpenSeries>
  readonly repeatOf: (monitor: string) => number | null
  readonly clockStartOf: (monitor: string) => ClockStart
  /** Removes the keys that have left their lists, and returns whether there were any. */
  readonly removeUnlisted: (series: OpenSeries) => Effect.Effect<boolean, NetworkFault, OwnedNetwork>
  /** Stores a part of the batch, with `anchors` in addition to the batch's own. */
  readonly mint: (upTo: Cursor, changes: Changes, anchors?: ReadonlyArray<Anchor>) => Effect.Effect<void, NetworkFault>
}

/** Reads the states of the keys that the items observe. */
export const readStates = Effect.fnUntraced(function* (open: Pass["open"], items: ReadonlyArray<Item>) {
  const { network, storage } = yield* OwnedNetwork
  const keys = items.filter(isObservation).map(({ monitor, key }) => ({ series: open.get(monitor)!.id, key }))
  return keys.length === 0 ? [] : yield* storage.keyStates(network, keys)
})

/**
 * The anchor of the block in which a timer fires, unless the batch has it or the stream cannot fork. Inside a range, it
 * may be the only stored hash that reveals that this block was orphaned.
 */
const missingAnchor = ({ resume }: SourceBatch, { primary, hash }: Anchor): ReadonlyArray<Anchor> =>
  resume.length === 0 || resume.some((anchor) => anchor.primary === primary) ? [] : [{ primary, hash }]

/**
 * Folds a batch in cursor order with the absences and reminders that become due in it. It mints all but the last piece, whose
 * changes stay in the fold.
 */
export const foldBatch = Effect.fnUntraced(function* (pass: Pass, { matches, observations }: MatchReport) {
  const owned = yield* OwnedNetwork
  const { batch, fold, blocks, open, mint } = pass
  const endTime = batch.times?.at(-1)?.time ?? -Infinity
  const timed = endTime === -Infinity ? [] : [...open.values()]
  const timers = timed.flatMap((series) => timersOf(owned, fold, series, pass.repeatOf(series.monitor)))
  /** The first primary in which a timer can still fire. */
  let from = nextOf(pass.before)

  /** Fires what is due up to the primary `to`, whose time is at most `time`. All items up to there are folded. */
  const fireDue = Effect.fnUntraced(function* (to: number, time: number) {
    while (from <= to && timers.length > 0) {
      const timer = timers.reduce((a, b) => (deadlineOf(b) < deadlineOf(a) ? b : a))
      if (deadlineOf(timer) >= time) break
      if (fold.hasChanges) yield* mint(justBefore(endOf(from)), fold.take())
      const { series, startOf } = timer
      const waiting = yield* timer.next(EXPIRIES)
      series[timer.oldest] = waiting.length === 0 ? Infinity : startOf(waiting[0]!)
      const deadline = deadlineOf(timer)
      if (deadline >= time || timers.some((other) => deadlineOf(other) < deadline)) continue
      const block = yield* firstBlockAfter(blocks.at, deadline, { from, to })
      if (block === null) break
      // A list may have changed during this batch. The hits of a removed key are ignored, so it only seems silent.
      if (waiting.some((state) => isUnlisted(series, state)) && (yield* pass.removeUnlisted(series))) continue
      from = block.primary
      for (const state of waiting) if (startOf(state) + timer.waitMs < block.time) timer.fire(state, block)
      yield* mint(justBefore(endOf(from)), fold.take(), missingAnchor(batch, block))
    }
    from = Math.max(from, to + 1)
  })

  const all = [...matches, ...observations.filter(({ monitor }) => open.has(monitor))]
  for (const { items, upTo } of pieces(all.toSorted((a, b) => compareCursors(a.cursor, b.cursor)))) {
    fold.load(yield* readStates(open, items))
    for (const item of items) {
      if (item.cursor.primary > from) yield* fireDue(item.cursor.primary - 1, item.time ?? endTime)
      if (isObservation(item)) fold.observe(open.get(item.monitor)!, item)
      else fold.pass(item)
    }
    if (upTo === null) break
    yield* fireDue(nextOf(upTo) - 1, items.at(-1)!.time ?? endTime)
    yield* mint(upTo, fold.take())
  }
  yield* fireDue(nextOf(batch.upTo) - 1, endTime)
})
