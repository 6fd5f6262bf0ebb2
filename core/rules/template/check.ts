import * as Result from "effect/Result"
import { errorText } from "../../base/error-text.ts"
import type { Engine } from "./engine.ts"
import { limitOf } from "./exact.ts"
import { codeOf, literalOf } from "./expression.ts"
import { type Body, isValidJson } from "./json.ts"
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

/** Finds what can never render, in every branch. `secrets` is null for a template that cannot have any. */
export const problemsOf = (
  engine: Engine,
  { uses, variables }: Names,
  secrets: ReadonlyArray<string> | null,
): ReadonlyArray<string> => {
  const problemOf = (use: Use): string | null => {
    const { kind, name } = use
    switch (kind) {
      case "filter":
      case "test":
        return engine.evaluate(`name is ${kind}`, { name }) === true
          ? argumentProblem(engine, use)
          : `unknown ${kind} "${name}"; docs/reference/messages.md lists the ${kind}s`
      case "function":
        return FUNCTIONS.has(name) || variables.has(name)
          ? null
          : `unknown function "${name}"; define it as a macro, or use a filter`
      case "method":
        return METHODS.has(name) || variables.has(name)
          ? null
          : `unknown method "${name}"; use a filter, as in event.args | items`
      case "secret":
        if (secrets?.includes(name) || variables.has("secrets")) return null
        return secrets === null ? "a message cannot show secrets" : `unknown secret "${name}"; add it to body_secrets`
      case "statement":
        return `"${name}" needs another template, and there is none; use a macro`
    }
  }
  const messages = uses.flatMap((use) => {
    const problem = problemOf(use)
    return problem === null ? [] : [`line ${use.line}: ${problem}`]
  })
  return [...new Set(messages)]
}

/**
 * Whether a template reads `message`, and the `message` of a digest's matches. One that defines a variable of that name
 * does not count, so that its variable still starts as undefined.
 */
export const messageUseOf = ({ messageReads, variables }: Names) => ({
  own: messageReads.has("variable") && !variables.has("message"),
  ofMatches: messageReads.has("attribute"),
})

const SAMPLE_MESSAGE = {
  title: "title",
  severity: "warning",
  text: "text",
  fields: [{ name: "name", value: "1", url: null }],
  links: [{ name: "name", url: "url" }],
  url: "url",
  time: 1,
  status: "match",
  retracted: false,
  test: false,
  monitor: "monitor",
  network: "network",
  labels: {},
}

/**
 * Makes up a match to try a template with. A sink does not know its monitors' events, so the event has a field for
 * every word of the template.
 */
export const sampleMatch = (source: string) => {
  const fields = Object.fromEntries((source.match(/\w+/g) ?? []).map((name) => [name, "1"]))
  const event = { ...fields, args: fields, block: fields, transaction: fields, log: fields }
  return { id: "a".repeat(64), monitor: "monitor", network: "network", event, message: SAMPLE_MESSAGE }
}

/**
 * Finds probable mistakes. It renders samples to find the types of event that a template does not handle, and throws
 * if one of them exceeds a limit.
 */
export const warningsOf = (
  source: string,
  names: Names,
  render: (variables: object) => Body,
): { readonly warnings: ReadonlyArray<string>; readonly noDigests?: string; readonly noAggregate?: string } => {
  const failureOf = (variables: object): string | null =>
    Result.match(
      Result.try(() => render(variables)),
      {
        onFailure: (error) => {
          const limit = limitOf(error)
          // Without an event, the engine may give up on an empty value, which is no matter of size.
          if (limit !== undefined && (limit !== "engine" || "event" in variables)) throw error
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
  const use = messageUseOf(names)
  const { message, ...match } = sampleMatch(source)
  const own = use.own ? { message } : {}
  const member = use.ofMatches ? { ...match, message } : match
  const [single, digest, retraction] = [
    { type: "match", ...match, ...own },
    { type: "digest", matches: [member, member], ...own },
    { type: "retracted", match_id: match.id, ...own },
    { type: "match", ...match, ...own, alert: { status: "firing", key: "1", since: 1, id: match.id } },
    { type: "reset", network: match.network, after: { primary: 1, secondary: 1 } },
  ].map(failureOf)
  const warnings = Array.from(
    names.ambiguousLines,
    (line) =>
      `body_template: line ${line}: + adds two values that look like numbers and joins others; write a ~ b to join, or a | int + b to add`,
  )
  if (retraction !== null) {
    warnings.push(
      `body_template cannot render a retraction (${retraction}); add a branch for it ({% if type == "retracted" %}...)`,
    )
  }
  const advice = `add a branch for it ({% if type == "digest" %}{% for match in matches %}...)`
  const readsMatches = /\bmatches\b/.test(source)
  if (!readsMatches && !use.own) {
    return {
      warnings,
      noDigests: `body_template does not mention "matches": a digest will fail to render or omit its matches; ${advice}`,
    }
  }
  // If the match fails too, the sample may be at fault.
  if (digest !== null)
    return single === null
      ? { warnings, noDigests: `body_template cannot render a digest (${digest}); ${advice}` }
      : { warnings }
  if (!use.own) return { warnings }
  const collected =
    failureOf({ type: "digest", matches: [member, member] }) ?? (readsMatches ? null : "the body omits the matches")
  if (collected === null) return { warnings }
  return {
    warnings,
    noAggregate: `body_template needs "message", which a digest of aggregate lacks (${collected}); ${advice}, and read match.message there`,
  }
}
