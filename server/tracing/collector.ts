import * as NodeHttpClient from "@effect/platform-node/NodeHttpClient"
import { Clock, Effect, Layer, References } from "effect"
import { HttpClient, HttpClientError, type HttpClientRequest, type HttpClientResponse } from "effect/http"
import { rootCause } from "../../core/base/error-text.ts"
import type { TracingEnvironment } from "./environment.ts"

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
export const collectorClient = ({ endpoint, timeoutMs }: TracingEnvironment): Layer.Layer<HttpClient.HttpClient> => {
  const where = endpoint.origin + endpoint.pathname
  let inFlight = 0
  /** In ms; null while the collector is up. */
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
