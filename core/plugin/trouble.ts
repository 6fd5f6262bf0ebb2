import { Clock, Effect, Metric, type Scope } from "effect"

/** The values of the label `cause`. docs/reference/monitoring.md explains each, and deploy/alerts.yml has a rule for each. */
export type TroubleCause =
  | `node_${"down" | "behind" | "refusing_key" | "rate_limited"}`
  | "chain_silent"
  | `sink_${"down" | "slow" | "refusing"}`
  | `database_${"down" | "locked" | "disk_full"}`
  | `log_${"disk_full" | "unwritable"}`
  | `${"seeds" | "tokens"}_refused`

/** Reports what is wrong with one node, sink or other part, or null if nothing is. Repeating a cause costs nothing. */
export type SetTrouble = (cause: TroubleCause | null) => void

/** Exposes a part's trouble as a series that exists only while the trouble lasts and the scope is open. */
export const makeTrouble = Effect.fnUntraced(function* (
  labels: Readonly<Record<string, string>> = {},
): Effect.fn.Return<SetTrouble, never, Scope.Scope> {
  const context = yield* Effect.context<never>()
  const clock = yield* Clock.Clock
  let current: TroubleCause | null = null
  let series: Metric.Registration | undefined
  let isClosed = false
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      isClosed = true
      series?.remove()
    }),
  )
  return (cause) => {
    if (cause === current || isClosed) return
    current = cause
    series?.remove()
    if (cause === null) return
    const gauge = Metric.gauge("blockwatcher_trouble_start_time_seconds", {
      description: "When a current trouble began, in seconds since 1970; no series while nothing is wrong.",
      attributes: { cause, ...labels },
    })
    const value = clock.currentTimeMillisUnsafe() / 1000
    series = Metric.registerUnsafe(gauge, context, { get: () => ({ value }), update: () => {}, modify: () => {} })
  }
})
