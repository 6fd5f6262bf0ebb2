import { Clock, Effect, Result } from "effect"
import type { Problem } from "../../../core/model/problem.ts"
import type { ResetEvent, SinkEvent } from "../../../core/model/sink-event.ts"
import { Egress } from "../../../core/plugin/egress.ts"
import { PluginRefused } from "../../../core/plugin/error.ts"
import { excerpt } from "../../../core/plugin/secrets-excerpt.ts"
import { type Delivery, SinkPlugin } from "../../../core/plugin/sink.ts"
import { presentTraceparent } from "../../../core/plugin/tracing.ts"
import { WebhookConfig } from "./config.ts"
import { outcomeOf, outcomeOfFailure } from "./outcome.ts"
import { resolveConfig } from "./resolve.ts"
import { signatureHeader } from "./signature.ts"

const MAX_RESPONSE_BYTES = 65_536
const EXCERPT_LENGTH = 200

/** Extra time on top of `timeout_ms`, for rendering, signing and classifying the response. */
const MARGIN_MS = 1_000

const problemsOf = (result: Result.Result<unknown, PluginRefused>): ReadonlyArray<Problem> =>
  Result.isFailure(result) ? (result.failure.problems ?? []) : []

/** The template engine is loaded only when a sink needs it. */
const templateOf = Effect.fnUntraced(function* ({ body_template, body_secrets = {} }: WebhookConfig) {
  if (body_template === undefined) return null
  const { compileTemplate } = yield* Effect.promise(() => import("./template/index.ts"))
  return yield* compileTemplate(body_template, Object.keys(body_secrets))
})

/**
 * Posts each event to a URL. A receiver deduplicates on `Idempotency-Key` (or `webhook-id`, the same value), verifies
 * `webhook-signature` if signing secrets are set, and answers 2xx once it has the event.
 */
export default SinkPlugin.make({
  name: "webhook",
  config: WebhookConfig,
  sensitive: ["url", "headers.*", "body_secrets.*"],
  make: Effect.fn("webhook.make")(function* (config) {
    const egress = yield* Egress
    const resolved = yield* Effect.result(resolveConfig(config))
    const compiled = yield* Effect.result(templateOf(config))
    const template = Result.getOrNull(compiled)
    if (Result.isFailure(resolved) || Result.isFailure(compiled)) {
      return yield* PluginRefused.of([
        ...problemsOf(resolved),
        ...problemsOf(compiled),
        ...(template?.findings.problems ?? []),
      ])
    }
    const { url, headers, keys, hidden } = resolved.success

    const requestHeaders = (
      delivery: Delivery,
      body: Uint8Array,
      now: number,
      traceparent: string | null,
    ): Readonly<Record<string, string>> => {
      const timestamp = Math.floor(now / 1_000)
      return {
        "content-type": "application/json",
        "user-agent": "blockwatcher",
        ...headers,
        ...(traceparent === null ? {} : { traceparent }),
        "idempotency-key": delivery.id,
        "webhook-id": delivery.id,
        ...(delivery.nonce === null ? {} : { "blockwatcher-attempt": delivery.nonce }),
        ...(keys.length === 0
          ? {}
          : {
              "webhook-timestamp": String(timestamp),
              "webhook-signature": signatureHeader(keys, { id: delivery.id, timestamp, body }),
            }),
      }
    }

    const deliver = Effect.fnUntraced(function* (event: SinkEvent | ResetEvent, delivery: Delivery) {
      const text = template === null ? delivery.body : yield* template.render(delivery.body, resolved.success)
      const body = Buffer.from(text)
      yield* Effect.annotateCurrentSpan({ "http.request.method": "POST", "server.address": url.hostname })
      const response = yield* egress
        .request({
          method: "POST",
          url,
          headers: requestHeaders(delivery, body, yield* Clock.currentTimeMillis, yield* presentTraceparent),
          body,
          timeoutMs: config.timeout_ms,
          maxBytes: MAX_RESPONSE_BYTES,
          overflow: "truncate",
        })
        .pipe(Effect.mapError(outcomeOfFailure))
      yield* Effect.annotateCurrentSpan("http.response.status_code", response.status)
      const output = excerpt(Buffer.from(response.body).toString(), {
        secrets: hidden,
        limit: EXCERPT_LENGTH,
        keep: "start",
      })
      const reason = `HTTP ${response.status} from ${url.origin}${output === "" ? "" : `: ${output}`}`
      const failure = outcomeOf(response, reason, yield* Clock.currentTimeMillis, event.type === "digest")
      if (failure !== null) return yield* failure
    })

    return { timeoutMs: config.timeout_ms + MARGIN_MS, ...template?.findings, deliver, reset: deliver }
  }),
})
