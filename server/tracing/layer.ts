import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Clock, ConfigProvider, Effect, Layer, Option, Redacted, References, Tracer } from "effect"
import { HttpClient, HttpClientError, type HttpClientRequest, type HttpClientResponse } from "effect/http"
import { OtlpExporter, OtlpSerialization, OtlpTracer } from "effect/observability"
import { rootCause } from "../../core/base/error-text.ts"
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

/** The limit of concurrent requests. Further spans are dropped, not buffered. */
const MAX_IN_FLIGHT = 4

/** The minimum time for which a collector counts as down after a failure. */
const DOWN_MS = 60_000

const failure = (request: HttpClientRequest.HttpClientRequest, description: string) =>
  new HttpClientError.HttpClientError({ reason: new HttpClientError.TransportError({ request, description }) })

/** Describes the error without exposing the request. */
const reasonOf = ({ reason }: HttpClientError.HttpClientError): string =>
  "cause" in reason && reason.cause !== undefined
    ? rootCause(reason.cause)
    : ("description" in reason && reason.description) || reason._tag

/** The HTTP client for spans. Logs once when the collector is down, slow or refusing, and once on recovery. */
const collectorClient = ({ endpoint, timeoutMs }: TracingEnvironment): Layer.Layer<HttpClient.HttpClient> => {
  const where = endpoint.origin + endpoint.pathname
  let inFlight = 0
  /** Since when the collector is down, in ms; null while it is up. */
  let downSince: number | null = null

  const down = (reason: string) =>
    Effect.flatMap(Clock.currentTimeMillis, (now) => {
      if (downSince !== null) return Effect.void
      downSince = now
      return Effect.logWarning(`traces cannot be sent to ${where}: ${reason}; they are dropped until it recovers`)
    })

  const up = Effect.flatMap(Clock.currentTimeMillis, (now) => {
    // A collector that fails intermittently would flood the log.
    if (downSince === null || now - downSince < DOWN_MS) return Effect.void
    downSince = null
    return Effect.logInfo(`traces are sent to ${where} again`)
  })

  const watched = (
    exchange: Effect.Effect<HttpClientResponse.HttpClientResponse, HttpClientError.HttpClientError>,
    request: HttpClientRequest.HttpClientRequest,
  ) =>
    Effect.suspend(() => {
      if (inFlight === MAX_IN_FLIGHT) return Effect.fail(failure(request, "the collector cannot keep up"))
      inFlight++
      return exchange.pipe(
        // The timeout covers the body too, which is cached for later reads.
        Effect.tap((response) => response.arrayBuffer),
        Effect.timeoutOrElse({
          duration: timeoutMs,
          orElse: () => Effect.fail(failure(request, `no answer within ${timeoutMs} ms`)),
        }),
        Effect.ensuring(Effect.sync(() => inFlight--)),
      )
    }).pipe(
      Effect.tap(({ status }) => (status < 300 ? up : down(`it answers HTTP ${status}`))),
      Effect.tapError((error) => down(reasonOf(error))),
      Effect.provideService(References.CurrentLogAnnotations, {}),
    )

  return Layer.effect(
    HttpClient.HttpClient,
    Effect.map(HttpClient.HttpClient, (client) => HttpClient.transform(client, watched)),
  ).pipe(Layer.provide(NodeHttpClient.layerUndici))
}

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
