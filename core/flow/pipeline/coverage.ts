/*
 * Which blocks each monitor has seen: the cursor after which it takes effect, and the ranges that were skipped for it since.
 * A skipped range is stored before the batch that passes it, so a crash cannot hide that a monitor was blind.
 */
import { Effect } from "effect"
import { type Cursor, endOf, maxCursor, startOf } from "../../model/cursor.ts"
import { OwnedNetwork } from "../ownership/owned-network.ts"
import type { Skipped, SourceBatch } from "../../plugin/contract/source.ts"
import { noteDecoding } from "./findings.ts"
import { skippedInGap } from "./gaps.ts"
import type { CompiledMonitor } from "./matcher.ts"
import { NetworkMonitors } from "./monitors.ts"
import type { PendingProgress } from "./pending-progress.ts"
import type { Effective } from "./progress.ts"
import { makeSkippedReporter } from "./skipped.ts"
import { gapsIn } from "./suspended.ts"
import type { ValueBuffer } from "./values/buffer.ts"
import { rangeToCatchUp } from "./watch-start.ts"
import { closed, endingAt, isOpen } from "./while-disabled.ts"

type Monitors = ReadonlyMap<string, CompiledMonitor>

export const makeCoverage = Effect.fnUntraced(function* (pending: PendingProgress, values: ValueBuffer | undefined) {
  const { metrics } = yield* OwnedNetwork
  const { isEffective, effectiveFrom, onWaiting, suspended, sinceOf, isDerived, sinksOf } = yield* NetworkMonitors
  const skipped = yield* makeSkippedReporter
  /**
   * The last interests version that was checked, and its monitors that have not taken effect. Later batches check only
   * those.
   */
  let noted: { readonly version: number; readonly waiting: ReadonlyArray<CompiledMonitor> } | null = null

  /** Marks the samples that a derived monitor lacks from before it took effect. No later sample is compared across them. */
  const withStartCode = (range: Skipped, monitor: CompiledMonitor | undefined): Skipped =>
    monitor?.samples === true && isDerived?.(monitor.id) && range.to <= (effectiveFrom(monitor)?.primary ?? Infinity)
      ? { ...range, code: "start_unsampled" }
      : range

  /** Stores what the source could not decode, or did not read, for the monitors of a batch. */
  const noteUnread = Effect.fnUntraced(function* (batch: SourceBatch, monitors: Monitors, before: Cursor | null) {
    if (batch.decoding !== undefined)
      yield* skipped.store(yield* noteDecoding(monitors, batch.decoding, batch.upTo.primary))
    if (batch.undecodable) metrics.count("undecodable", batch.undecodable)
    if (pending.position === null && before !== null) yield* skipped.resume(monitors, before)
    const unread = [
      ...(batch.skipped ?? []).map((range) => withStartCode(range, monitors.get(range.interest))),
      ...skippedInGap(batch, monitors.values()),
    ]
    if (unread.length > 0) yield* skipped.note(monitors, unread)
    for (const { interest, from, to } of unread) values?.skip(monitors.get(interest), from, to)
  })

  /** Stores what suspended monitors miss. Returns those that take effect all the same, so that a recheck reaches that far. */
  const noteSuspended = Effect.fnUntraced(function* (batch: SourceBatch, monitors: Monitors, from: Cursor) {
    const absent = new Map(suspended().flatMap((one) => (monitors.has(one.id) ? [] : [[one.id, one]])))
    if (pending.position === null) yield* skipped.resume(absent, from)
    yield* skipped.note(
      { get: (id) => absent.get(id) ?? monitors.get(id) },
      gapsIn(batch, from, absent.keys(), monitors),
    )
    return [...absent.values()]
      .filter((one) => !isEffective(one) && !pending.effective.some(({ monitor }) => monitor === one))
      .map((monitor) => ({ monitor, from }))
  })

  /** The monitors that take effect with a batch that begins after `from`. */
  const takingEffect = (batch: SourceBatch, monitors: Monitors, from: Cursor): Effective => {
    if (noted?.version === batch.interests && noted.waiting.length === 0) return []
    const unchecked = noted?.version === batch.interests ? noted.waiting : monitors.values()
    const effective: Array<Effective[number]> = []
    const seen = new Set(pending.effective.map(({ monitor }) => monitor))
    const waiting: Array<CompiledMonitor> = []
    for (const monitor of unchecked) {
      if (isEffective(monitor) || seen.has(monitor)) continue
      const why = batch.pending?.get(monitor.id)
      if (why === undefined) {
        const first = batch.begins?.get(monitor.id)
        effective.push({ monitor, from: first === undefined ? from : maxCursor(from, startOf(first)) })
        continue
      }
      waiting.push(monitor)
      onWaiting(monitor, why)
    }
    noted = { version: batch.interests, waiting }
    return effective
  }

  /**
   * Lets the new monitors of watches take effect at their `since`, and stores the primaries after it for a recheck.
   * If the network has not reached `since`, as with `confirmations`, a monitor begins where the network is, because a
   * reorg may still put a later event into those blocks. It can then report an event from before the watch.
   */
  const backdate = Effect.fnUntraced(function* (effective: Effective, monitors: Monitors) {
    const ranges: Array<Skipped> = []
    const backdated = effective.map(({ monitor, from }) => {
      const since = monitors.get(monitor.id)!.samples === true ? undefined : sinceOf(monitor.id)
      if (since === undefined || since >= from.primary) return { monitor, from }
      ranges.push(rangeToCatchUp(monitor.id, since, from.primary))
      return { monitor, from: endOf(since) }
    })
    yield* skipped.note(monitors, ranges)
    return backdated
  })

  /** Stores up to where the monitors that take effect have missed blocks because they were disabled. */
  const closeOpenRanges = (effective: Effective) => {
    // A batch that was read before its monitor was disabled must leave the new range open.
    const enabled = effective.filter(({ monitor }) => monitor.skipped.hasOpenRange && sinksOf(monitor.id) !== null)
    for (const { monitor, from } of enabled)
      monitor.skipped.narrow((range) => (isOpen(range) ? closed(endingAt(range, from)) : range))
    return skipped.store(enabled.map(({ monitor }) => monitor))
  }

  return { noteUnread, noteSuspended, takingEffect, backdate, closeOpenRanges }
})
