import { Effect, Record } from "effect"
import type { ResolvedField } from "../../../core/plugin/index.ts"
import {
  fieldProblems,
  isBrokenReference,
  parseHttpUrl,
  PluginRefused,
  resolveField,
} from "../../../core/plugin/index.ts"
import { passwordHint, valueOf } from "../http.ts"

/** Returns what is wrong with a value, without quoting it, or null. */
export type Check = (value: string) => string | null

/** Removes what comes along when a value is pasted: whitespace and quotes around it. */
const cleaned = (text: string): string => text.trim().replace(/^(["'])\s*(.*?)\s*\1$/s, "$2")

/** Matches an unexpanded `${NAME}` or `$NAME`, which would otherwise pass for a token. */
const VARIABLE = /^\$(?:\{.*\}|[A-Z_][A-Z\d_]*)$/

const resolveSetting = Effect.fnUntraced(function* (path: string, written: string, check: Check) {
  const problemOf = (value: string) => (value === "" ? "it is empty; give it a value" : check(value))
  const refused = (message: string): ResolvedField => ({ problem: { path, message } })
  const text = cleaned(written)
  if (isBrokenReference(text)) return refused("this is not a valid reference; write env:NAME or file:PATH")
  if (VARIABLE.test(text)) return refused("variables are not expanded; write env:NAME")
  const field = yield* resolveField(path, text, (secret) => problemOf(cleaned(secret)))
  if ("problem" in field) return field
  const value = cleaned(field.value)
  const problem = problemOf(value)
  return problem === null ? { ...field, value } : refused(problem)
})

/** Resolves, cleans and checks the keys of a config, each a value or a reference. Reports all problems together. */
export const resolveSettings = Effect.fnUntraced(function* <Key extends string>(
  settings: Readonly<Record<Key, readonly [written: string, check: Check]>>,
) {
  const fields = yield* Effect.forEach(Record.toEntries(settings), ([key, [written, check]]) =>
    Effect.map(resolveSetting(key, written, check), (field) => [key, field] as const),
  )
  const problems = fieldProblems(fields.map(([, field]) => field))
  if (problems.length > 0) return yield* PluginRefused.of(problems)
  return Object.fromEntries(fields.map(([key, field]) => [key, valueOf(field)])) as Record<Key, string>
})

export const httpUrl: Check = (value) => {
  if (/[\s,;]https?:\/\//i.test(value)) return "it holds several URLs, and must be one"
  return parseHttpUrl(value) === null ? `it is not an absolute http:// or https:// URL${passwordHint(value)}` : null
}

export const token: Check = (value) =>
  /^[!-~]+$/.test(value) ? null : "it holds a space or another character that no token has; copy it again"

/** Appends to the path of a URL. Its query stays. */
export const below = (base: string | URL, path: string): URL => {
  const url = new URL(base)
  url.pathname = `${url.pathname.replace(/\/+$/, "")}${path}`
  return url
}
