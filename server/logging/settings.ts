import { Effect, type LogLevel, Result } from "effect"
import { type Parsed, readVariable } from "../environment/reader.ts"
import { defaultOf } from "../environment/variables.ts"
import type { LogFormat } from "./formats.ts"

const LEVEL = "BLOCKWATCHER_LOG_LEVEL"
const FORMAT = "BLOCKWATCHER_LOG_FORMAT"

export interface LogSettings {
  readonly level: LogLevel.Severity
  readonly format: LogFormat
}

const oneOf =
  <A extends string>(...values: ReadonlyArray<A>) =>
  (text: string): Parsed<A> => {
    const found = values.find((value) => value.toLowerCase() === text.toLowerCase())
    return found === undefined
      ? Result.fail(`expected one of ${values.join(", ").toLowerCase()}`)
      : Result.succeed(found)
  }

const parseLevel = oneOf("Debug", "Info", "Warn", "Error")

/** Reads the log's level and format. Adds invalid values to `problems`, and uses the defaults in their place. */
export const readLogSettings = (problems: Array<string>) =>
  Effect.all({
    level: readVariable<LogLevel.Severity>(problems, {
      name: LEVEL,
      parse: parseLevel,
      byDefault: defaultOf("LOG_LEVEL", parseLevel),
    }),
    format: readVariable<LogFormat>(problems, {
      name: FORMAT,
      parse: oneOf("pretty", "logfmt", "json"),
      byDefault: process.stdout.isTTY ? "pretty" : "logfmt",
    }),
  })
