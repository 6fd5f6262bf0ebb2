import { ConfigProvider, Effect, Layer, Option, Redacted, Tracer } from "effect"
import { OtlpExporter, OtlpSerialization, OtlpTracer } from "effect/observability"
import { collectorClient } from "./collector.ts"
import type { TracingEnvironment } from "./environment.ts"

/** The timeout of the final flush. Shorter than the grace period before a forced exit. */
const LAST_MS = 1_500

/** Samples a share of the traces. The root span decides for all its descendants. */
const sampled = (tracer: Tracer.Tracer, share: number): Tracer.Tracer =>
  share === 1
    ? tracer
    : Tracer.make({
        span: (options) => {
          const kept = Option.isSome(options.parent) || Math.random() < share
          return tracer.span(kept ? options : { ...options, sampled: false })
        },
      })

/** Exports spans to an OTLP collector in the background. Only the final flush waits for it. */
export const tracingLayer = (environment: TracingEnvironment): Layer.Layer<never> => {
  const { endpoint, protocol, compression, headers, delayMs, batchSize, serviceName, resource, share } = environment
  const tracer = OtlpTracer.make({
    url: endpoint.href,
    resource: { serviceName, attributes: resource },
    headers: Redacted.value(headers),
    compression,
    exportInterval: delayMs,
    maxBatchSize: batchSize,
    shutdownTimeout: LAST_MS,
  })
  return Layer.effect(
    Tracer.Tracer,
    Effect.map(tracer, (made) => sampled(made, share)),
  ).pipe(
    Layer.provide([
      OtlpExporter.layerFlusher,
      protocol === "http/json" ? OtlpSerialization.layerJson : OtlpSerialization.layerProtobuf,
      collectorClient(environment),
      // The variables have already been read and validated.
      ConfigProvider.layer(ConfigProvider.fromUnknown({})),
    ]),
  )
}
