import { Effect } from "effect"
import {
  fieldProblems,
  isHeaderValue,
  parseHttpUrl,
  PluginRefused,
  type ResolvedField,
  resolveField,
  secretsOf,
} from "../../../core/plugin/index.ts"
import type { WebhookConfig } from "./config.ts"
import { signingKey } from "./signature.ts"

const valueOf = (field: ResolvedField): string => ("value" in field ? field.value : "")

/** A webhook's config with its references resolved. The strings in `hidden` must never be shown. */
export interface ResolvedConfig {
  readonly url: URL
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>>
  readonly keys: ReadonlyArray<Uint8Array>
  readonly bodySecrets: Readonly<Record<string, string>>
  readonly hidden: ReadonlyArray<string>
}

/** Resolves all references of a config, and reports all problems together. */
export const resolveConfig = Effect.fnUntraced(function* (config: WebhookConfig) {
  const url = yield* resolveField("url_secret", config.url_secret ?? config.url ?? "", (value) =>
    parseHttpUrl(value) === null ? "it is not an absolute http:// or https:// URL" : null,
  )
  const headers = yield* Effect.forEach(Object.entries(config.headers), ([name, value]) =>
    resolveField(`headers.${name}`, value, (secret) =>
      isHeaderValue(secret) ? null : "it holds characters that a header may not hold, such as a line break",
    ).pipe(Effect.map((field) => ({ name: name.toLowerCase(), field }))),
  )
  const signing = yield* Effect.forEach(config.signing_secrets, (reference, index) =>
    resolveField(`signing_secrets.${index}`, reference, (value) =>
      signingKey(value) === null ? "it is not a Standard Webhooks secret; write whsec_ and base64" : null,
    ),
  )
  const body = yield* Effect.forEach(Object.entries(config.body_secrets ?? {}), ([name, value]) =>
    resolveField(`body_secrets.${name}`, value, () => null).pipe(Effect.map((field) => ({ name, field }))),
  )
  const problems = fieldProblems([url, ...[...headers, ...body].map(({ field }) => field), ...signing])
  if (problems.length > 0) return yield* PluginRefused.of(problems)

  const target = new URL(valueOf(url))
  const values = Object.fromEntries(headers.map(({ name, field }) => [name, valueOf(field)]))
  const referenced = headers.map(({ field }) => field).filter((field) => "isSecret" in field && field.isSecret)
  const secrets = [...referenced, ...signing, ...body.map(({ field }) => field)].map(valueOf)
  return {
    url: target,
    headers: values,
    keys: signing.flatMap((field) => signingKey(valueOf(field)) ?? []),
    bodySecrets: Object.fromEntries(body.map(({ name, field }) => [name, valueOf(field)])),
    hidden: secretsOf({ url: target, values, secrets }),
  } satisfies ResolvedConfig
})
