import { Clock, Effect } from "effect"
import { counted } from "../../base/format.ts"
import { nextOf } from "../../model/cursor.ts"
import type { Skipped } from "../../plugin/contract/source.ts"
import { OwnedNetwork } from "../ownership/owned-network.ts"
import { type CompiledMonitor, failureText, type MatchReport, type UndecodableEvent } from "./matcher.ts"
import { NetworkMonitors } from "./monitors.ts"
import { makeSkippedReporter } from "./skipped.ts"
import { isUndecodable } from "./undecodable.ts"

/**
 * The range that a monitor stores for an event that did not decode.
 * @param needsBackfill whether the event is older than the monitor's definition, so that no recheck reads it
 */
const rangeOf = (
  { primary, reason, isSample }: UndecodableEvent,
  monitor: CompiledMonitor,
  needsBackfill: boolean,
): Skipped => {
  const range = { interest: monitor.id, from: primary, to: primary, count: 1, reason }
  if (isSample) return { ...range, code: "samples_skipped" }
  if (!monitor.isResumable) return { ...range, code: "events_lost" }
  if (monitor.isDecodedBySelector === true)
    return { ...range, code: "events_mismatched", reason: `an event does not fit the selector: ${reason}` }
  if (needsBackfill) return { ...range, code: "past_unread", reason: `an event did not decode: ${reason}` }
  return { ...range, code: "events_undecodable" }
}

/**
 * Returns a function that stores the positions of the events that have not decoded since its last call, and returns them.
 * Call it before each commit, so that the cursor passes no such event without its record.
 */
export const makeUndecodableReporter = Effect.gen(function* () {
  const { metrics } = yield* OwnedNetwork
  const { currentOf, effectiveFrom } = yield* NetworkMonitors
  const skipped = yield* makeSkippedReporter

  return Effect.fnUntraced(function* (report: MatchReport) {
    const events = report.undecodable.splice(0)
    if (events.length === 0) return []
    metrics.count("undecodable", events.length)
    const { primary, reason, noun } = events[0]!
    yield* Effect.logWarning(
      `skipped ${counted(events.length, "event")} that did not decode, beginning at ${noun} ${primary}: ${reason}`,
    )
    // A monitor may have been edited, or its plugin reloaded, since the batch was read.
    const tracked = new Map<string, CompiledMonitor>()
    const ranges = events.flatMap((event) =>
      event.monitors.map((monitor) => {
        const current = currentOf(monitor.id) ?? monitor
        tracked.set(monitor.id, current)
        const from = effectiveFrom(current)
        const isBefore = from !== null && event.primary < nextOf(from)
        return rangeOf(event, monitor, isBefore || current.matchRevision !== monitor.matchRevision)
      }),
    )
    yield* skipped.note(tracked, ranges)
    return ranges.filter(isUndecodable)
  })
})

/**
 * Returns a function that reports what could not be evaluated, and matches that repeat those of another
 * monitor: in metrics, in the log and at the monitor.
 */
export const makeFailureReporter = Effect.gen(function* () {
  const { metrics } = yield* OwnedNetwork
  const { onPredicateFailure, currentOf } = yield* NetworkMonitors
  const skipped = yield* makeSkippedReporter
  /** Monitors whose last samples were unknown. Samples repeat, so only the first failure is logged. */
  const unknown = new Set<string>()

  return Effect.fnUntraced(function* (report: MatchReport) {
    const { failures, sampled, retried, repetitions } = report
    for (const [monitor, { primary, reason }] of repetitions) {
      monitor.findings.noteRepetition(primary, reason)
      yield* Effect.logError(`monitor "${monitor.id}": ${reason}`)
      yield* skipped.store([monitor])
    }
    for (const failure of failures) {
      metrics.count("predicateFailures", 1, { monitor: failure.monitor })
      onPredicateFailure(failure.monitor, failureText(failure), failure)
    }
    const failed = new Set(failures.flatMap(({ monitor }) => currentOf(monitor) ?? []))
    for (const { findings } of failed) findings.failingSince ??= yield* Clock.currentTimeMillis
    for (const { findings } of retried.difference(failed)) findings.failingSince = null
    for (const monitor of sampled) {
      const failure = failures.find((each) => each.monitor === monitor)
      if (failure === undefined) {
        unknown.delete(monitor)
        onPredicateFailure(monitor, null)
      } else if (!unknown.has(monitor)) {
        unknown.add(monitor)
        yield* Effect.logError(
          `the ${failure.path} of ${monitor} fails on samples, which are skipped: ${failure.reason}`,
        )
      }
    }
    const dead = failures.filter(({ monitor }) => !sampled.has(monitor))
    if (dead.length > 0) {
      const { path, monitor, reason } = dead[0]!
      yield* Effect.logError(
        `the ${path} of ${monitor} failed on ${counted(dead.length, "event, kept as a dead letter", "events, kept as dead letters")}: ${reason}`,
      )
    }
  })
})
