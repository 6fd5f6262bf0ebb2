import { Effect, Predicate, Result, Schema } from "effect"
import {
  isBrokenReference,
  isSecretReference,
  type Problem,
  resolveField,
  type Secrets,
} from "../../../core/plugin/index.ts"
import { valueOf } from "../../shared/http.ts"
import { formatJson, isContainer, parseJson } from "./json.ts"
import { valueAt } from "./path.ts"

export const BodyConfig = Schema.Union([
  Schema.String.check(
    Schema.makeFilter(isSecretReference, {
      message: 'must be JSON without quotes around it, as in { "query": "…" }, or env:NAME or file:PATH',
    }),
  ),
  Schema.Record(Schema.String, Schema.Unknown),
  Schema.Array(Schema.Unknown),
])

/** What is posted, with its references resolved. */
export interface Body {
  readonly text: string
  /** Where the answer reports a failure despite its status 200: `errors` in GraphQL, and `error` in JSON-RPC. */
  readonly errorKey: "errors" | "error" | null
}

/**
 * Whether the value at a path passes a test, in a message or in any of a batch. GraphQL and JSON-RPC both have batches.
 */
const someOf = (json: unknown, path: string, test: (value: unknown) => boolean): boolean =>
  [json].flat().some((one) => test(valueAt(one, path)))

const errorKeyOf = (json: unknown): Body["errorKey"] => {
  if (someOf(json, "jsonrpc", Predicate.isString)) return "error"
  const isGraphql = someOf(json, "query", Predicate.isString) || someOf(json, "extensions.persistedQuery", isContainer)
  return isGraphql ? "errors" : null
}

/**
 * Whether an answer reports errors. Data next to errors counts too: a field that failed is null, and would look like a
 * change or a quiet service.
 */
export const reportsErrors = ({ errorKey }: Body, answer: unknown): boolean =>
  errorKey !== null &&
  someOf(answer, errorKey, (value) => (isContainer(value) ? Object.keys(value).length > 0 : Boolean(value)))

const parsed = (text: string): unknown => Result.getOrUndefined(Result.try(() => parseJson(text)))

/** Resolves the references in a body. A reference in place of the whole body holds its JSON. */
export const resolveBody = Effect.fnUntraced(function* (config: typeof BodyConfig.Type) {
  const problems: Array<Problem> = []
  const resolve = Effect.fnUntraced(function* (path: string, text: string, check: (secret: string) => string | null) {
    const field = yield* resolveField(path, text, check)
    if ("problem" in field) problems.push(field.problem)
    return valueOf(field)
  })
  const inside = (value: unknown, path: string): Effect.Effect<unknown, never, Secrets> =>
    Effect.gen(function* () {
      if (typeof value === "string" && isBrokenReference(value))
        problems.push({ path, message: "is a malformed reference; write env:NAME or file:PATH" })
      if (typeof value === "number" && !(Math.abs(value) <= Number.MAX_SAFE_INTEGER))
        problems.push({ path, message: "is a number above 2^53, which loses digits; write it as a string" })
      if (typeof value === "string") return yield* resolve(path, value, () => null)
      if (!isContainer(value)) return value
      const entries = Object.entries(value).filter(([, member]) => member !== undefined)
      const members = yield* Effect.forEach(entries, ([key, member]) => inside(member, `${path}.${key}`))
      return Array.isArray(value) ? members : Object.fromEntries(entries.map(([key], i) => [key, members[i]]))
    })
  const written =
    typeof config === "string"
      ? parsed(
          yield* resolve("body", config, (text) =>
            isContainer(parsed(text)) ? null : "it is not a JSON object or list",
          ),
        )
      : config
  const json = yield* inside(written, "body")
  return { problems, body: { text: formatJson(json), errorKey: errorKeyOf(json) } satisfies Body }
})
