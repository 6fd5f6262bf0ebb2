import { Effect } from "effect"
import { OwnedNetwork } from "../delivery/owned-network.ts"
import { failureText, type MatchReport } from "./matcher.ts"
import { NetworkMonitors } from "./monitors.ts"

/** Returns a function that reports what could not be decoded or evaluated: in metrics, in the log and at the monitor. */
export const makeFailureReporter = Effect.gen(function* () {
  const { metrics } = yield* OwnedNetwork
  const { onPredicateFailure } = yield* NetworkMonitors
  /** Monitors whose last samples were unknown. Samples repeat, so only the first failure is logged. */
  const unknown = new Set<string>()

  return Effect.fnUntraced(function* ({ undecodable, failures, sampled }: MatchReport) {
    if (undecodable.length > 0) {
      metrics.count("undecodable", undecodable.length)
      yield* Effect.logWarning(`${undecodable.length} events did not decode and were skipped: ${undecodable[0]}`)
    }
    for (const failure of failures) {
      metrics.count("predicateFailures", 1, { monitor: failure.monitor })
      onPredicateFailure(failure.monitor, failureText(failure))
    }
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
        `the ${path} of ${monitor} failed on ${dead.length} events, kept as dead letters: ${reason}`,
      )
    }
  })
})
