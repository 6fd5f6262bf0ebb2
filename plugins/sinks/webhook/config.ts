import { Effect, Schema } from "effect"
import { headersSchema, isBrokenReference, parseHttpUrl, SecretReference } from "../../../core/plugin/index.ts"
import { RateLimit } from "../../shared/http.ts"

const HttpUrl = Schema.String.check(
  Schema.makeFilter((text) => parseHttpUrl(text) !== null || "this is not an absolute http:// or https:// URL"),
)

/** A config cannot override the headers that identify or sign a delivery. */
const Headers = headersSchema([
  "idempotency-key",
  "webhook-id",
  "webhook-timestamp",
  "webhook-signature",
  "blockwatcher-attempt",
])

const BodySecret = Schema.String.check(
  Schema.makeFilter((text) => !isBrokenReference(text) || "this is not a valid reference; write env:NAME or file:PATH"),
)

const MAX_TIMEOUT_MS = 600_000

/**
 * Set either `url` or `url_secret`. Header values may be secret references. `timeout_ms` limits one attempt.
 * `body_template` replaces the canonical JSON, and reads `body_secrets` (values or references) as `secrets.NAME`.
 * `signing_secrets` are references to Standard Webhooks secrets.
 */
export const WebhookConfig = Schema.Struct({
  url: Schema.optionalKey(HttpUrl),
  url_secret: Schema.optionalKey(SecretReference),
  headers: Headers.pipe(Schema.withDecodingDefault(Effect.succeed({}))),
  timeout_ms: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: MAX_TIMEOUT_MS })).pipe(
    Schema.withDecodingDefault(Effect.succeed(10_000)),
  ),
  rate_limit: Schema.optionalKey(RateLimit),
  body_template: Schema.optionalKey(Schema.String),
  body_secrets: Schema.optionalKey(Schema.Record(Schema.String, BodySecret)),
  signing_secrets: Schema.Array(SecretReference).pipe(Schema.withDecodingDefault(Effect.succeed([]))),
}).check(
  Schema.makeFilter(({ url, url_secret }) => {
    if (url === undefined && url_secret === undefined) {
      return { path: ["url_secret"], issue: "missing; give url_secret (a reference) or url" }
    }
    return url !== undefined && url_secret !== undefined
      ? { path: ["url_secret"], issue: "url is given as well; keep one of the two" }
      : undefined
  }),
)
export type WebhookConfig = typeof WebhookConfig.Type
