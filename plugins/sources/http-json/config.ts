import { Effect, Schema } from "effect"
import {
  durationMs,
  fieldProblems,
  headersSchema,
  isHeaderValue,
  isSecretReference,
  parseHttpUrl,
  PluginRefused,
  type ResolvedField,
  resolveField,
} from "../../../core/plugin/index.ts"
import { DottedPath, Path } from "./path.ts"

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
  // An array is always several paths, so a single array of keys is written inside one.
  id: Schema.optionalKey(Schema.Union([DottedPath, Schema.Array(Path).check(Schema.isMinLength(1))])),
  next: Schema.optionalKey(Path),
  next_link: Schema.optionalKey(Schema.Boolean),
}).check(
  Schema.makeFilter(({ items, id, next, next_link }) => {
    if (next !== undefined && next_link === true)
      return { path: ["next_link"], issue: "cannot be combined with next; keep one of the two" }
    return (
      items !== undefined ||
      ((id ?? next) === undefined && next_link !== true) || {
        path: ["items"],
        issue: 'missing; id, next and next_link need the path of the elements, or "" if they are the whole answer',
      }
    )
  }),
)
export type Config = typeof Config.Type

/** A config with its secrets resolved. */
export interface Settings extends Pick<Config, "items" | "next" | "next_link"> {
  readonly url: URL
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>>
  readonly everyMs: number
  readonly idPaths: ReadonlyArray<Path> | undefined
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
    idPaths: typeof config.id === "string" ? [config.id] : config.id,
  } satisfies Settings
})
