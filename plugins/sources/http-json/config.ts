import { Effect, Schema } from "effect"
import {
  durationMs,
  headersSchema,
  isSecretReference,
  parseHttpUrl,
  PluginRefused,
} from "../../../core/plugin/index.ts"
import { type HttpTarget, passwordHint, resolveTarget } from "../../shared/http.ts"
import { type Body, BodyConfig, resolveBody } from "./body.ts"
import { DottedPath, Path } from "./path.ts"

const Url = Schema.String.check(
  Schema.makeFilter(
    (text) =>
      isSecretReference(text) ||
      parseHttpUrl(text) !== null ||
      `expected an http:// or https:// URL, env:NAME or file:PATH${passwordHint(text)}`,
  ),
)

const Every = Schema.String.check(
  Schema.makeFilter((text) => {
    const ms = durationMs(text)
    return (ms > 0 && ms <= 86_400_000) || 'expected a duration of up to a day, such as "30s" or "5m"'
  }),
)

export const MEBIBYTE = 2 ** 20

/** The limit of an answer's size: no page may be larger, and no further page is requested after so many bytes. */
export const MAX_ANSWER_BYTES = 32 * MEBIBYTE

export const Config = Schema.Struct({
  url: Url.annotateKey({ description: "The URL to poll, or a secret reference to it." }),
  headers: headersSchema(["if-none-match", "accept-encoding"])
    .pipe(Schema.withDecodingDefault(Effect.succeed({})))
    .annotateKey({ description: "Request headers. Values may be secret references." }),
  body: Schema.optionalKey(BodyConfig).annotateKey({
    description: "JSON to send with POST, such as a GraphQL query. It, or any string in it, may be a secret reference.",
  }),
  every: Every.pipe(Schema.withDecodingDefault(Effect.succeed("60s"))).annotateKey({
    description: "The time between polls, such as 30s or 5m, up to a day.",
  }),
  items: Schema.optionalKey(Path).annotateKey({
    description:
      'The path of the elements in the response, which may be an array or an object; "" if they are the whole response.',
  }),
  // An array is always several paths, so a single array of keys is written inside one.
  id: Schema.optionalKey(Schema.Union([DottedPath, Schema.Array(Path).check(Schema.isMinLength(1))])).annotateKey({
    description: "The path of an element's ID, or several paths that together identify it.",
  }),
  next: Schema.optionalKey(Path).annotateKey({ description: "The path of the next page's URL." }),
  next_link: Schema.optionalKey(Schema.Boolean).annotateKey({
    description: "Whether to follow the Link header to the next page.",
  }),
  max_bytes: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: MAX_ANSWER_BYTES }))
    .pipe(Schema.withDecodingDefault(Effect.succeed(4 * MEBIBYTE)))
    .annotateKey({ description: "The largest size of a page, also when unpacked; up to 32 MiB." }),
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
export interface Settings extends HttpTarget, Pick<Config, "items" | "next" | "next_link" | "max_bytes"> {
  readonly body: Body | undefined
  readonly everyMs: number
  readonly idPaths: ReadonlyArray<Path> | undefined
}

export const resolveConfig = Effect.fnUntraced(function* (config: Config) {
  const { problems, target } = yield* resolveTarget("url", config.url, config.headers)
  const posted = config.body === undefined ? undefined : yield* resolveBody(config.body)
  const all = [...problems, ...(posted?.problems ?? [])]
  if (target === null || all.length > 0) return yield* PluginRefused.of(all)
  return {
    ...config,
    ...target,
    body: posted?.body,
    everyMs: durationMs(config.every),
    idPaths: typeof config.id === "string" ? [config.id] : config.id,
  } satisfies Settings
})
