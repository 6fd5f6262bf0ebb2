import { Clock, Effect } from "effect"
import { counted } from "../../base/format.ts"
import type { NetworkMetrics } from "../ownership/metrics.ts"
import { OwnedNetwork } from "../ownership/owned-network.ts"
import { failureText, type MatchReport } from "./matcher.ts"
import { NetworkMonitors } from "./monitors.ts"
import { makeSkippedReporter } from "./skipped.ts"

/** Reports the events that did not decode since the last call. */
export const reportUndecodable = (metrics: NetworkMetrics, report: MatchReport): Effect.Effect<void> => {
  if (report.undecodable.length === 0) return Effect.void
  const reasons = report.undecodable.splice(0)
  metrics.count("undecodable", reasons.length)
  return Effect.logWarning(`skipped ${counted(reasons.length, "event")} that did not decode: ${reasons[0]}`)
}

/**
 * Returns a function that reports what could not be decoded or evaluated, and matches that repeat those of another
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
    yield* reportUndecodable(metrics, report)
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
