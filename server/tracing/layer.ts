import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Clock, ConfigProvider, Effect, FiberSet, Layer, Redacted, References, Tracer } from "effect"
import { HttpClient, HttpClientError } from "effect/http"
import { OtlpExporter, OtlpSerialization, OtlpTracer } from "effect/observability"
import { rootCause } from "../../core/base/for-server.ts"
import type { TracingEnvironment } from "./environment.ts"

/** The timeout of the final flush. Shorter than the grace period before a forced exit. */
const LAST_MS = 1_500

/** The minimum time for which a collector counts as down after a failure. */
const DOWN_MS = 60_000

/** Describes the error without exposing the request. */
const reasonOf = ({ reason }: HttpClientError.HttpClientError): string =>
  "cause" in reason && reason.cause !== undefined
    ? rootCause(reason.cause)
    : ("description" in reason && reason.description) || reason._tag

/** Logs once when the collector is down, slow or refusing, and once on recovery. */
const makeCollectorLog = Effect.fnUntraced(function* (endpoint: URL) {
  const where = endpoint.origin + endpoint.pathname
  const level = yield* References.MinimumLogLevel
  /** Undoes the level and the annotations of the exporter's fibers. */
  const asOwnLog = (log: Effect.Effect<void>) =>
    log.pipe(
      Effect.provideService(References.MinimumLogLevel, level),
      Effect.provideService(References.CurrentLogAnnotations, {}),
    )
  /** Since when the collector is down, in ms; null while it is up. */
  let downSince: number | null = null

  const down = (reason: string) =>
    Effect.flatMap(Clock.currentTimeMillis, (now) => {
      if (downSince !== null) return Effect.void
      downSince = now
      return asOwnLog(
        Effect.logWarning(`traces cannot be sent to ${where}: ${reason}; they are dropped until it recovers`),
      )
    })

  const up = Effect.flatMap(Clock.currentTimeMillis, (now) => {
    // A collector that fails intermittently would flood the log.
    if (downSince === null || now - downSince < DOWN_MS) return Effect.void
    downSince = null
    return asOwnLog(Effect.logInfo(`traces are sent to ${where} again`))
  })

  return { down, up }
})

/** Makes a tracer that exports its spans to the collector, and logs when they are dropped. */
const makeTracer = Effect.fnUntraced(function* (environment: TracingEnvironment) {
  const { endpoint, compression, headers, timeoutMs, delayMs, batchSize, serviceName, resource, share } = environment
  const { down, up } = yield* makeCollectorLog(endpoint)
  const runFork = yield* FiberSet.makeRuntime()
  const client = HttpClient.transform(yield* HttpClient.HttpClient, (exchange, request) =>
    exchange.pipe(
      // The timeout covers the body too, which is cached for later reads.
      Effect.tap((response) => response.arrayBuffer),
      Effect.timeoutOrElse({
        duration: timeoutMs,
        orElse: () => {
          const description = `no answer within ${timeoutMs} ms`
          const reason = new HttpClientError.TransportError({ request, description })
          return Effect.fail(new HttpClientError.HttpClientError({ reason }))
        },
      }),
      Effect.tap(({ status }) => (status < 300 ? up : down(`it answers HTTP ${status}`))),
      Effect.tapError((error) => down(reasonOf(error))),
    ),
  )
  return yield* OtlpTracer.make({
    url: endpoint.href,
    resource: { serviceName, attributes: resource },
    headers: Redacted.value(headers),
    compression,
    exportInterval: delayMs,
    maxBatchSize: batchSize,
    onDrop: () => void runFork(down("the collector cannot keep up")),
    sampler: { ratio: share },
    shutdownTimeout: LAST_MS,
  }).pipe(
    Effect.provideService(HttpClient.HttpClient, client),
    // The exporter would warn of an outage every minute, and with the whole URL, which may contain a secret.
    Effect.provideService(References.MinimumLogLevel, "Error"),
  )
})

/** Exports spans to an OTLP collector in the background. Only the final flush waits for it. */
export const tracingLayer = (environment: TracingEnvironment): Layer.Layer<never> =>
  Layer.effect(Tracer.Tracer, makeTracer(environment)).pipe(
    Layer.provide([
      OtlpExporter.layerFlusher,
      environment.protocol === "http/json" ? OtlpSerialization.layerJson : OtlpSerialization.layerProtobuf,
      NodeHttpClient.layerUndici,
      // The variables have already been read and validated.
      ConfigProvider.layer(ConfigProvider.fromUnknown({})),
    ]),
  )
