import { Effect, Schema } from "effect"
import {
  fieldProblems,
  headersSchema,
  isBrokenReference,
  isSecretReference,
  parseHttpUrl,
  PluginRefused,
  resolveField,
  SecretReference,
  secretsOf,
} from "../../../core/plugin/index.ts"
import { passwordHint, RateLimit, resolveTarget, valueOf } from "../../shared/http.ts"
import { signingKey } from "./signature.ts"

const HttpUrl = Schema.String.check(
  Schema.makeFilter(
    (text) =>
      parseHttpUrl(text) !== null ||
      isSecretReference(text) ||
      `this is not an absolute http:// or https:// URL${passwordHint(text)}`,
  ),
)

/** The schema of `headers`. A config cannot override those that identify or sign a delivery. */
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
 * Set either `url` or `url_secret`. `url` and header values may be secret references. `timeout_ms` limits one attempt.
 * `body_template` replaces the canonical JSON, and reads `body_secrets` (values or references) as `secrets.NAME`.
 * `signing_secrets` are references to Standard Webhooks secrets.
 */
export const WebhookConfig = Schema.Struct({
  url: Schema.optionalKey(HttpUrl).annotateKey({ description: "The URL to post to. Give this or url_secret." }),
  url_secret: Schema.optionalKey(SecretReference).annotateKey({
    description: "A reference to the URL: env:NAME or file:PATH.",
  }),
  headers: Headers.pipe(Schema.withDecodingDefault(Effect.succeed({}))).annotateKey({
    description: "Further request headers. Values may be secret references.",
  }),
  timeout_ms: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: MAX_TIMEOUT_MS }))
    .pipe(Schema.withDecodingDefault(Effect.succeed(10_000)))
    .annotateKey({ description: "The time limit of one attempt, in ms." }),
  rate_limit: Schema.optionalKey(RateLimit).annotateKey({
    description: "For a receiver that silently drops requests above a rate.",
  }),
  body_template: Schema.optionalKey(Schema.String).annotateKey({
    description: "A template that replaces the JSON body.",
  }),
  body_secrets: Schema.optionalKey(Schema.Record(Schema.String, BodySecret)).annotateKey({
    description: "What the template reads as secrets.NAME. Values may be secret references.",
  }),
  signing_secrets: Schema.Array(SecretReference)
    .pipe(Schema.withDecodingDefault(Effect.succeed([])))
    .annotateKey({
      description:
        "References to Standard Webhooks secrets: whsec_ and 32 random bytes in base64. Each adds a signature.",
    }),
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

/** Resolves all references of a config, and reports all problems together. What is `hidden` must never be shown. */
export const resolveConfig = Effect.fnUntraced(function* (config: WebhookConfig) {
  const key = config.url === undefined ? "url_secret" : "url"
  const { problems, target } = yield* resolveTarget(key, config[key] ?? "", config.headers)
  const signing = yield* Effect.forEach(config.signing_secrets, (reference, index) =>
    resolveField(
      `signing_secrets.${index}`,
      reference,
      (value) => (signingKey(value) === null ? "it is not a Standard Webhooks secret; write whsec_ and base64" : null),
      `whsec_${btoa("stand-in")}`,
    ),
  )
  const body = yield* Effect.forEach(Object.entries(config.body_secrets ?? {}), ([name, value]) =>
    resolveField(`body_secrets.${name}`, value, () => null, "stand-in").pipe(Effect.map((field) => ({ name, field }))),
  )
  const fields = [...body.map(({ field }) => field), ...signing]
  const more = fieldProblems(fields)
  if (target === null || more.length > 0) return yield* PluginRefused.of([...problems, ...more])
  const { url, headers, secrets } = target
  return {
    url,
    headers,
    keys: signing.flatMap((field) => signingKey(valueOf(field)) ?? []),
    bodySecrets: Object.fromEntries(body.map(({ name, field }) => [name, valueOf(field)])),
    hidden: secretsOf({ url, values: headers, secrets: [...secrets, ...fields.map(valueOf)] }),
  }
})
