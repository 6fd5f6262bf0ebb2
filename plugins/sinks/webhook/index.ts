import { randomBytes } from "node:crypto"
import { Clock, Effect, Result } from "effect"
import type { Delivery, Input, Problem, ResetEvent, SinkEvent } from "../../../core/plugin/index.ts"
import {
  compileTemplate,
  Egress,
  excerpt,
  PluginRefused,
  presentTraceparent,
  SinkPlugin,
} from "../../../core/plugin/index.ts"
import { makeRateLimit, outcomeOfFailure, webhookUrl } from "../../shared/http.ts"
import { resolveConfig, WebhookConfig as Config } from "./config.ts"
import { contextHeader } from "./context.ts"
import { blameMatches } from "./digest.ts"
import { noteOnRedirect, outcomeOf } from "./outcome.ts"
import { signedHeaders } from "./signature.ts"
import { variablesFor } from "./variables.ts"

const MAX_RESPONSE_BYTES = 65_536
const EXCERPT_LENGTH = 200

/** Extra time on top of `timeout_ms`, for signing and classifying the response. */
const MARGIN_MS = 1_000

const problemsOf = (result: Result.Result<unknown, PluginRefused>): ReadonlyArray<Problem> =>
  Result.isFailure(result) ? (result.failure.problems ?? [{ path: "", message: result.failure.reason }]) : []

const templateOf = ({ body_template, body_secrets = {} }: Config) =>
  body_template === undefined ? Effect.succeed(null) : compileTemplate(body_template, Object.keys(body_secrets))

/** The `config` of a sink whose module is `webhook`, as a program writes it. */
export type WebhookConfig = Input<typeof Config.Encoded>

/**
 * Posts each event to a URL. A receiver verifies `webhook-signature` if signing secrets are set, and answers 2xx once
 * it has committed the event.
 *
 * Remembering each `Idempotency-Key` (or `webhook-id`, the same value) drops retries, but is not enough for a ledger.
 * After a restore, a match comes again with a new key, and a delayed match can arrive after its own retraction. Use
 * `receive` from `blockwatcher/client`, or follow the rules in docs/reference/guarantees.md.
 *
 * When a dead letter is replayed, its requests have the header `blockwatcher-attempt`, a random ID that all attempts of
 * that replay share. If traces are exported, each request also has `traceparent`.
 *
 * Unlike a sink's `throttle`, `rate_limit` counts every request, including failed attempts and retractions. Each server
 * counts only its own requests.
 *
 * @example
 * ```ts
 * import { Config } from "effect"
 * import { defineSink } from "blockwatcher"
 * import webhook from "blockwatcher/plugins/webhook"
 *
 * const shop = defineSink({
 *   id: "shop",
 *   module: webhook,
 *   buffer: "DURABLE",
 *   config: { url: "https://shop.example.com/deposits", signing_secrets: [Config.Redacted("SIGNING_SECRET")] },
 * })
 * ```
 */
export default SinkPlugin.make({
  name: "webhook",
  config: Config,
  sensitive: ["url", "headers.*", "body_secrets.*"],
  masksSecrets: true,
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
      event: SinkEvent | ResetEvent,
      delivery: Delivery,
      body: Uint8Array,
      now: number,
      traceparent: string | null,
    ): Readonly<Record<string, string>> => {
      const timestamp = Math.floor(now / 1_000)
      const context = keys.length > 0 && template === null ? contextHeader(event, delivery) : null
      return {
        "content-type": "application/json",
        ...headers,
        ...(traceparent === null ? {} : { traceparent }),
        "idempotency-key": delivery.id,
        "webhook-id": delivery.id,
        ...(delivery.nonce === null ? {} : { "blockwatcher-attempt": delivery.nonce }),
        ...(keys.length === 0 ? {} : signedHeaders(keys, { id: delivery.id, timestamp, body, context })),
      }
    }

    const bodyOf = Effect.fnUntraced(function* (event: SinkEvent | ResetEvent, delivery: Delivery) {
      if (template === null) return delivery.body
      const variablesOf = yield* variablesFor(template, event, delivery)
      const render = (part: SinkEvent | ResetEvent) =>
        template.render(variablesOf(part), resolved.success, delivery.optionalFields)
      if (event.type !== "digest") return yield* render(event)
      // No request follows, so the search may use part of its time.
      const deadline = (yield* Clock.currentTimeMillis) + config.timeout_ms / 2
      return yield* Effect.catchTag(render(event), "Permanent", (failure) =>
        blameMatches(event.matches, failure, (matches) => render({ type: "digest", matches }), deadline),
      )
    })

    const called = webhookUrl(url)
    const countRequest = config.rate_limit === undefined ? Effect.void : makeRateLimit(config.rate_limit)

    /** Makes one attempt, and returns the function that words the answer. */
    const post = Effect.fnUntraced(function* (event: SinkEvent | ResetEvent, delivery: Delivery) {
      const body = Buffer.from(yield* bodyOf(event, delivery))
      yield* countRequest
      yield* Effect.annotateCurrentSpan({ "http.request.method": "POST", "server.address": url.hostname })
      const response = yield* egress
        .request({
          method: "POST",
          url: called,
          headers: requestHeaders(event, delivery, body, yield* Clock.currentTimeMillis, yield* presentTraceparent),
          body,
          timeoutMs: config.timeout_ms,
          maxBytes: MAX_RESPONSE_BYTES,
          overflow: "truncate",
        })
        .pipe(Effect.mapError(outcomeOfFailure))
      yield* Effect.annotateCurrentSpan("http.response.status_code", response.status)
      const explain = (body: string) => {
        const output = excerpt(body, { secrets: hidden, limit: EXCERPT_LENGTH, keep: "start" })
        return `HTTP ${response.status} from ${url.origin}${noteOnRedirect(response.status)}${output === "" ? "" : `: ${output}`}`
      }
      const failure = outcomeOf(response, explain, yield* Clock.currentTimeMillis, event.type === "digest")
      if (failure !== null) return yield* failure
      return () => explain(Buffer.from(response.body).toString())
    })

    const deliver = (event: SinkEvent | ResetEvent, delivery: Delivery) => Effect.asVoid(post(event, delivery))

    const sendTest = Effect.gen(function* () {
      const event: SinkEvent = { type: "digest", matches: [] }
      const id = randomBytes(32).toString("hex")
      const answer = yield* post(event, { id, body: JSON.stringify(event), attempt: 1, nonce: null, lives: [] })
      return answer()
    })

    const timeoutMs = config.timeout_ms + MARGIN_MS + (template?.timeoutMs ?? 0)
    // A template might turn even a digest without matches into a request that means something, so it has no test.
    return { timeoutMs, ...template?.findings, deliver, reset: deliver, ...(template === null && { sendTest }) }
  }),
})
