/*
 * Matches and commits the events that a source finds in blocks that it has already emitted. They count only up to the
 * committed cursor, and never move it.
 */
import { Clock, Effect } from "effect"
import { compareCursors, type Cursor } from "../../model/cursor.ts"
import { OwnedNetwork } from "../ownership/owned-network.ts"
import type { DeferredEvents, LateBatch, SourceEvent } from "../../plugin/contract/source.ts"
import type { LateCommitInput } from "../../storage/storage.ts"
import { chunks } from "./chunks.ts"
import type { OnFound } from "./committer.ts"
import { makeUndecodableReporter } from "./failures.ts"
import {
  isOutdated,
  judgesOf,
  limitToEffective,
  lostToEdits,
  plottedOnChain,
  skippedWithoutHash,
  withoutDuplicates,
} from "./late-events.ts"
import { type CompiledMonitor, matchEvents, type MatchReport } from "./matcher.ts"
import { NetworkMonitors } from "./monitors.ts"
import { checkRecords } from "./progress.ts"
import { withoutRenamed } from "./renamed-matches.ts"
import type { BatchContext } from "./batch-context.ts"
import { makeSkippedReporter } from "./skipped.ts"
import { missedBreaches } from "./suspended.ts"

export const makeLateBatches = Effect.fnUntraced(function* (context: BatchContext) {
  const { committer, alerts, activity, report, values, checkpoints } = context
  const { network, status, sinkHandle } = yield* OwnedNetwork
  const { interests, currentOf, sinksOf, isCritical, effectiveFrom } = yield* NetworkMonitors
  const clock = yield* Clock.Clock
  const skipped = yield* makeSkippedReporter
  const reportUndecodable = yield* makeUndecodableReporter

  const noteUndecodable = (batch: LateBatch, matched: MatchReport) =>
    Effect.map(reportUndecodable(matched), (ranges) => batch.ofRecheck?.onUndecodable(ranges))

  /** Commits the absences and reminders that waited for a monitor's deferred events. */
  const runLateTimers = Effect.fnUntraced(function* (
    monitors: ReadonlyMap<string, CompiledMonitor>,
    deferred: DeferredEvents,
    late?: LateBatch,
  ) {
    if (!alerts.hasLateTimers(monitors, deferred)) return
    yield* committer.flush
    const committed = context.committed()
    if (committed !== null) yield* alerts.runLateTimers(monitors, deferred, committed, late)
  })

  const matchAndCommit = Effect.fnUntraced(function* (batch: LateBatch, onFound: OnFound) {
    const committed = context.committed()
    // Events after the committed cursor will arrive in a normal batch. Events before a monitor took effect do not concern
    // it.
    const isCommitted = ({ cursor }: { readonly cursor: Cursor }) =>
      committed !== null && compareCursors(cursor, committed) <= 0
    checkRecords(batch.records)
    if (batch.deferral !== undefined) yield* runLateTimers(interests.peek(batch.interests), batch.deferral, batch)
    const { monitors, effectiveFrom: judgesFrom } = judgesOf(batch, { interests, effectiveFrom })
    const seen = limitToEffective(batch.events.filter(isCommitted), monitors, judgesFrom, batch.reasonIfIgnored)
    const match = (events: ReadonlyArray<SourceEvent>) =>
      matchEvents(network, monitors, sinksOf, events, null, isCritical)
    yield* skipped.note({ get: currentOf }, yield* lostToEdits(seen.skipped, batch, monitors, match))
    const matched = match(seen.events)
    activity.noteLate(matched.sightings, clock.currentTimeMillisUnsafe())
    yield* noteUndecodable(batch, matched)
    yield* report(matched)
    const hashes = new Map(batch.resume.map(({ primary, hash }) => [primary, hash]))
    const withHash = <A extends { readonly cursor: Cursor }>(found: A) => {
      const hash = hashes.get(found.cursor.primary)
      return hash === undefined ? [] : [{ ...found, hash }]
    }
    const fresh = yield* batch.ofRecheck !== undefined && batch.fingerprint === undefined
      ? withoutRenamed(matched.matches, monitors)
      : withoutDuplicates(matched.matches, batch, monitors)
    const { needsNoHash = false } = batch
    if (!needsNoHash)
      yield* skipped.note({ get: currentOf }, skippedWithoutHash([...fresh, ...matched.observations], hashes))
    const found: LateCommitInput["matches"] = needsNoHash
      ? fresh.map((match) => ({ ...match, hash: null }))
      : fresh.flatMap(withHash)
    let records = (batch.records ?? []).filter(isCommitted).flatMap(withHash)
    const pieces = found.length === 0 && records.length > 0 ? [{ matches: [] }] : chunks(found)
    for (const { matches } of pieces) {
      const durable = batch.finished && new Set(matches[0]?.sinks.filter((sink) => sinkHandle(sink).isDurable))
      yield* committer.commitLate({ anchors: batch.resume, matches, records, durable }, onFound)
      status.waitingEvents.add(records)
      records = []
    }
    for (const sighting of yield* plottedOnChain(matched.sightings, hashes)) values?.note(sighting)
    if (committed !== null) values?.committed(committed.primary, clock.currentTimeMillisUnsafe())
    if (!alerts.isUsed(monitors)) return
    const overtaken = yield* alerts.commitLate(
      monitors,
      matched.observations,
      needsNoHash ? null : batch.resume,
      onFound,
    )
    yield* skipped.note(monitors, missedBreaches(overtaken, monitors))
    yield* noteUndecodable(batch, matched)
  })

  const finishDeferral = ({ finished }: LateBatch) => {
    if (finished === undefined) return
    status.waitingEvents.finish(finished)
    checkpoints.wake()
  }

  const process = Effect.fnUntraced(function* (batch: LateBatch, onFound: OnFound) {
    yield* committer.flush
    if (batch.onOutdated !== undefined && isOutdated(batch, interests)) return batch.onOutdated()
    yield* matchAndCommit(batch, onFound)
    finishDeferral(batch)
  })

  return { runLateTimers, process }
})
