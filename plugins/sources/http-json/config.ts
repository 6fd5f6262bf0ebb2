import { Effect, Schema } from "effect"
import { durationMs } from "../../../core/model/duration.ts"
import { headersSchema, isHeaderValue } from "../../../core/plugin/egress/headers.ts"
import { parseHttpUrl } from "../../../core/plugin/egress/http.ts"
import { PluginRefused } from "../../../core/plugin/error.ts"
import { fieldProblems, type ResolvedField, resolveField } from "../../../core/plugin/secrets-field.ts"
import { isSecretReference } from "../../../core/plugin/secrets.ts"
import { Path } from "./json.ts"

const Url = Schema.String.check(
  Schema.makeFilter(
    (text) =>
      isSecretReference(text) ||
      parseHttpUrl(text) !== null ||
      "expected an http:// or https:// URL, env:NAME or file:PATH",
  ),
)

const Every = Schema.String.check(
  Schema.makeFilter((text) => {
    const ms = durationMs(text)
    return (ms > 0 && ms <= 86_400_000) || 'expected a duration of up to a day, such as "30s" or "5m"'
  }),
)

export const Config = Schema.Struct({
  url: Url,
  headers: headersSchema(["if-none-match", "accept-encoding"]).pipe(Schema.withDecodingDefault(Effect.succeed({}))),
  every: Every.pipe(Schema.withDecodingDefault(Effect.succeed("60s"))),
  items: Schema.optionalKey(Path),
  id: Schema.optionalKey(Path),
  next: Schema.optionalKey(Path),
}).check(
  Schema.makeFilter(({ items, id, next }) => {
    if (items !== undefined)
      return id !== undefined || { path: ["id"], issue: "missing; name the field that identifies an element" }
    return (
      (id ?? next) === undefined || {
        path: ["items"],
        issue: 'missing; id and next need the path of a list, or "" if the answer is the list',
      }
    )
  }),
)
export type Config = typeof Config.Type

/** A config with its secrets resolved. */
export interface Settings extends Pick<Config, "items" | "id" | "next"> {
  readonly url: URL
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>>
  readonly everyMs: number
}

const valueOf = (field: ResolvedField): string => ("value" in field ? field.value : "")

export const resolveConfig = Effect.fnUntraced(function* (config: Config) {
  const url = yield* resolveField("url", config.url, (value) =>
    parseHttpUrl(value) === null ? "it is not an absolute http:// or https:// URL" : null,
  )
  const headers = yield* Effect.forEach(Object.entries(config.headers), ([name, value]) =>
    resolveField(`headers.${name}`, value, (secret) =>
      isHeaderValue(secret) ? null : "it holds characters that a header may not hold, such as a line break",
    ).pipe(Effect.map((field) => ({ name: name.toLowerCase(), field }))),
  )
  const problems = fieldProblems([url, ...headers.map(({ field }) => field)])
  if (problems.length > 0) return yield* PluginRefused.of(problems)
  return {
    ...config,
    url: new URL(valueOf(url)),
    headers: Object.fromEntries(headers.map(({ name, field }) => [name, valueOf(field)])),
    everyMs: durationMs(config.every),
  } satisfies Settings
})
