import { Config, Effect, Option, Result } from "effect"
import { ignoredServiceLink, isServiceLink } from "./service-links.ts"

/** A parsed value, or a description of what was expected. */
export type Parsed<A> = Result.Result<A, string>

export interface Variable<A> {
  readonly name: string
  readonly parse: (text: string) => Parsed<A>
  readonly byDefault: A
  /** Formats the value for error messages. Defaults to quoting it. */
  readonly shown?: (text: string) => string
  /** Whether an empty value is parsed, instead of counting as unset. */
  readonly mayNotBeEmpty?: boolean
  /** Called if the variable is set, but its value is invalid or cannot be known. */
  readonly onInvalid?: () => void
}

/** Reads a variable from the ConfigProvider. If it is invalid, adds to `problems` and returns the default. */
export const readVariable = Effect.fnUntraced(function* <A>(problems: Array<string>, variable: Variable<A>) {
  const { name, parse, byDefault, shown = JSON.stringify, mayNotBeEmpty = false } = variable
  const text = yield* Config.option(Config.String(name))
  if (Option.isNone(text) || (text.value === "" && !mayNotBeEmpty)) return byDefault
  if (isServiceLink(name, text.value)) {
    yield* Effect.logWarning(ignoredServiceLink(name, text.value))
    return byDefault
  }
  const result = parse(text.value)
  if (Result.isSuccess(result)) return result.success
  variable.onInvalid?.()
  problems.push(`${name} is ${shown(text.value)}: ${result.failure}`)
  return byDefault
})
