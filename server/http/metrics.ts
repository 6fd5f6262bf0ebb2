import { Effect, Metric } from "effect"
import * as PrometheusMetrics from "effect/observability/PrometheusMetrics"
import { readStateGauges, type Registry, withoutCopies } from "../../core/services/for-server.ts"

/** The text format of Prometheus, version 0.0.4. */
export const METRICS_TYPE = "text/plain; version=0.0.4; charset=utf-8"

export const formatted = (registry: Registry): Effect.Effect<string> =>
  Effect.provideService(PrometheusMetrics.format(), Metric.MetricRegistry, registry)

/** All metrics, in the text format. */
export const metricsBody = Effect.gen(function* () {
  const state = yield* readStateGauges
  return yield* formatted(new Map([...withoutCopies(yield* Metric.MetricRegistry), ...state]))
})
