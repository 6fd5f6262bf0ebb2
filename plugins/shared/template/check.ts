import * as Result from "effect/Result"
import { errorText } from "../../../core/base/error-text.ts"
import type { Problem } from "../../../core/plugin/index.ts"
import type { Engine } from "./engine.ts"
import { limitOf } from "./exact.ts"
import { codeOf, literalOf } from "./expression.ts"
import { type Body, isValidJson } from "./json.ts"
import { NAME } from "./limits.ts"
import type { Names, Use } from "./parser.ts"

const FUNCTIONS = new Set(["range", "dict", "namespace", "cycler", "joiner", "debug", "caller", "loop", "super"])
const METHODS = new Set(["cycle", "changed", "next"])

/** Tries our own filters with their arguments, if those are constants. */
const argumentProblem = (engine: Engine, { name, args }: Use): string | null => {
  const areConstant = args.every((one) => literalOf(one) !== undefined || /^[-\d.()]+$/.test(one.code))
  if ((name !== "units" && name !== "date") || !areConstant) return null
  const tried = Result.try(() => engine.evaluate(`1|${name}(${codeOf(args)})`))
  return Result.isFailure(tried) ? errorText(tried.failure) : null
}

/** Finds what can never render, in every branch. */
export const problemsOf = (
  engine: Engine,
  { uses, variables }: Names,
  secrets: ReadonlyArray<string>,
): ReadonlyArray<Problem> => {
  const problemOf = (use: Use): string | null => {
    const { kind, name } = use
    switch (kind) {
      case "filter":
      case "test":
        return engine.evaluate(`name is ${kind}`, { name }) === true
          ? argumentProblem(engine, use)
          : `unknown ${kind} "${name}"; docs/reference/templates.md lists the ${kind}s`
      case "function":
        return FUNCTIONS.has(name) || variables.has(name)
          ? null
          : `unknown function "${name}"; define it as a macro, or use a filter`
      case "method":
        return METHODS.has(name) || variables.has(name)
          ? null
          : `unknown method "${name}"; use a filter, as in event.args | items`
      case "secret":
        return secrets.includes(name) || variables.has("secrets")
          ? null
          : `unknown secret "${name}"; add it to body_secrets`
      case "statement":
        return `"${name}" needs another template, and there is none; use a macro`
    }
  }
  const messages = uses.flatMap((use) => {
    const problem = problemOf(use)
    return problem === null ? [] : [`line ${use.line}: ${problem}`]
  })
  return [...new Set(messages)].map((message) => ({ path: NAME, message }))
}

/** A sink does not know its monitors' events, so the sample has a field for every word of the template. */
const sampleMatch = (source: string) => {
  const fields = Object.fromEntries((source.match(/\w+/g) ?? []).map((name) => [name, "1"]))
  const event = { ...fields, args: fields, block: fields, transaction: fields, log: fields }
  return { id: "a".repeat(64), monitor: "monitor", network: "network", event }
}

/**
 * Finds probable mistakes. It renders samples to find the types of message that a template does not handle, and throws
 * if one of them exceeds a limit.
 */
export const warningsOf = (
  source: string,
  { ambiguousLines }: Names,
  render: (message: object) => Body,
): { readonly warnings: ReadonlyArray<string>; readonly noDigests?: string } => {
  const failureOf = (message: object): string | null =>
    Result.match(
      Result.try(() => render(message)),
      {
        onFailure: (error) => {
          const limit = limitOf(error)
          // Without an event, the engine may give up on an empty value, which is no matter of size.
          if (limit !== undefined && (limit !== "engine" || "event" in message)) throw error
          return errorText(error)
        },
        onSuccess: ({ text, isJson }) => {
          if (text.trim() === "") return "the body is empty"
          return isJson && !isValidJson(text) && !text.trim().split("\n").every(isValidJson)
            ? "the body is not valid JSON"
            : null
        },
      },
    )
  const match = sampleMatch(source)
  const [single, digest, retraction] = [
    { type: "match", ...match },
    { type: "digest", matches: [match, match] },
    { type: "retracted", match_id: match.id },
    { type: "match", ...match, alert: { status: "firing", key: "1", since: 1, id: match.id } },
    { type: "reset", network: match.network, after: { primary: 1, secondary: 1 } },
  ].map(failureOf)
  const warnings = Array.from(
    ambiguousLines,
    (line) =>
      `${NAME}: line ${line}: + adds two values that look like numbers and joins others; write a ~ b to join, or a | int + b to add`,
  )
  if (retraction !== null) {
    warnings.push(
      `${NAME} cannot render a retraction (${retraction}); add a branch for it ({% if type == "retracted" %}...)`,
    )
  }
  const advice = `add a branch for it ({% if type == "digest" %}{% for match in matches %}...)`
  if (!/\bmatches\b/.test(source)) {
    return {
      warnings,
      noDigests: `${NAME} does not mention "matches": a digest will fail to render or omit its matches; ${advice}`,
    }
  }
  // If the match fails too, the sample may be at fault.
  return digest === null || single !== null
    ? { warnings }
    : { warnings, noDigests: `${NAME} cannot render a digest (${digest}); ${advice}` }
}
