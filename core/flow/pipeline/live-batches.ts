/*
 * Matches and commits the batches that move a network's cursor. A batch first becomes pending, and is then matched. A large
 * one is committed in parts, and one without matches may stay pending.
 */
import { Clock, Effect } from "effect"
import { compareCursors, type Cursor, formatCursor } from "../../model/cursor.ts"
import { OwnedNetwork } from "../ownership/owned-network.ts"
import type { SourceBatch, SourceEvent } from "../../plugin/contract/source.ts"
import type { Changes } from "../../rules/gates/fold.ts"
import type { NewMatch } from "../../storage/storage.ts"
import { LARGE_BATCH, matchInSteps } from "./chunks.ts"
import { makeCoverage } from "./coverage.ts"
import { makeUndecodableReporter } from "./failures.ts"
import type { makeLateBatches } from "./late-batches.ts"
import { type CompiledMonitor, emptyReport, matchEvents, missesOf } from "./matcher.ts"
import { NetworkMonitors } from "./monitors.ts"
import { commitParts } from "./parts.ts"
import { makePastGaps } from "./past-gaps.ts"
import type { PendingProgress } from "./pending-progress.ts"
import { checkRecords, type Progress } from "./progress.ts"
import type { BatchContext } from "./batch-context.ts"

type Monitors = ReadonlyMap<string, CompiledMonitor>

export const makeLiveBatches = Effect.fnUntraced(function* (
  { committer, alerts, activity, report, values, committed }: BatchContext,
  pending: PendingProgress,
  late: Effect.Success<ReturnType<typeof makeLateBatches>>,
) {
  const { network, metrics, status } = yield* OwnedNetwork
  const { interests, sinksOf, isCritical, effectiveFrom } = yield* NetworkMonitors
  const clock = yield* Clock.Clock
  const coverage = yield* makeCoverage(pending, values)
  const notePastGaps = yield* makePastGaps
  const reportUndecodable = yield* makeUndecodableReporter

  const commitPart = (batch: SourceBatch, upTo: Cursor, changes: Changes, anchors?: Progress["anchors"]) =>
    Effect.suspend(() => committer.commit(pending.takeUpTo(batch, upTo, anchors), changes))

  /** Matches a batch as a whole, for the gates that have alerts. Commits all parts but the last, and returns that one. */
  const matchWithAlerts = Effect.fnUntraced(function* (batch: SourceBatch, monitors: Monitors, before: Cursor | null) {
    const misses = missesOf(monitors, batch.ruledOut ?? [], before)
    const matched = matchEvents(network, monitors, sinksOf, batch.events, before, isCritical)
    activity.begin(matched.sightings, misses)
    yield* report(matched)
    const beginning = new Map(pending.effective.map(({ monitor, from }) => [monitor, from]))
    const beginOf = (monitor: CompiledMonitor) => effectiveFrom(monitor) ?? beginning.get(monitor) ?? null
    const commit = (upTo: Cursor, changes: Changes, anchors?: Progress["anchors"]) =>
      Effect.andThen(reportUndecodable(matched), commitPart(batch, upTo, changes, anchors))
    const input = { batch, before: before ?? batch.upTo, commit }
    const last = yield* alerts.batch(input, monitors, beginOf, matched)
    yield* reportUndecodable(matched)
    return last
  })

  /** Matches each part while the one before it is stored. Commits all parts but the last, and returns that one. */
  const matchInParts = Effect.fnUntraced(function* (batch: SourceBatch, monitors: Monitors, before: Cursor | null) {
    const misses = missesOf(monitors, batch.ruledOut ?? [], before)
    const matched = emptyReport()
    activity.begin(matched.sightings, misses)
    const match = (events: ReadonlyArray<SourceEvent>) =>
      matchEvents(network, monitors, sinksOf, events, before, isCritical, matched).matches.splice(0)
    // A small batch dispatches each part at once. A worker that lacks a stored part seems idle and is offered the next too,
    // which a rollback must then retract.
    const store = (upTo: Cursor, matches: ReadonlyArray<NewMatch>, onInsert: () => void) =>
      batch.events.length < LARGE_BATCH
        ? Effect.as(commitPart(batch, upTo, { matches }), [])
        : committer.store(pending.takeUpTo(batch, upTo), { matches }, onInsert)
    const storePart: typeof store = (upTo, matches, onInsert) =>
      Effect.andThen(reportUndecodable(matched), store(upTo, matches, onInsert))
    const last: Changes = {
      matches: yield* commitParts(matchInSteps(batch.events, match), storePart, committer.dispatch),
    }
    yield* reportUndecodable(matched)
    yield* report(matched)
    return last
  })

  const lastWrite = ({ upTo }: SourceBatch, last: Changes) => {
    if (last.matches.length > 0 || last.states !== undefined) return committer.commit(pending.take()!, last)
    // At the head, no further batch is due soon, so write at once.
    const atHead = status.head !== null && compareCursors(upTo, status.head) >= 0
    return atHead || pending.isLarge ? committer.flush : Effect.void
  }

  /**
   * Matches a live batch, and commits all but its last part. It returns the last write for the caller to run, so that
   * the events can be garbage-collected meanwhile.
   */
  const process = Effect.fnUntraced(function* (batch: SourceBatch) {
    const before = pending.position ?? committed()
    if (before !== null && compareCursors(batch.upTo, before) < 0) {
      yield* Effect.logWarning(
        `the source emitted up to ${formatCursor(batch.upTo)}, which is before ${formatCursor(before)}; the batch is ignored`,
      )
      return Effect.void
    }
    checkRecords(batch.records, batch.upTo)
    if (batch.events.length > 0) {
      metrics.count("events", batch.events.length)
      metrics.age("seen", batch.events.at(-1)!.time, yield* Clock.currentTimeMillis)
    }
    const monitors = interests.take(batch.interests)
    const usingLists = interests.useLists ? monitors.values().find(({ lists }) => lists !== undefined) : undefined
    committer.setListRevision(usingLists?.lists?.marks?.revision)
    const from = before ?? batch.upTo
    yield* coverage.noteUnread(batch, monitors, before)
    const begun = yield* coverage.noteSuspended(batch, monitors, from)
    // Before the batch is pending, so that it forgets a deferral only after the absences and reminders that waited for it.
    for (const deferred of batch.deferred ?? []) yield* late.runLateTimers(monitors, deferred)
    const starting = coverage.takingEffect(batch, monitors, from)
    const effective = starting.length === 0 ? starting : yield* coverage.backdate(starting, monitors)
    const taking = [...effective, ...begun]
    if (taking.length > 0) yield* coverage.closeOpenRanges(taking)
    pending.add(batch, taking, yield* Clock.currentTimeMillis)
    const match = alerts.isUsed(monitors) ? matchWithAlerts : matchInParts
    const last = yield* match(batch, monitors, before)
    yield* notePastGaps(monitors, batch.upTo.primary)
    activity.countUpTo(batch.upTo, clock.currentTimeMillisUnsafe())
    return lastWrite(batch, last)
  })

  return { process }
})
