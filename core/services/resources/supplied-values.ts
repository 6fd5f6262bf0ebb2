/*
 * Reads the `Config` and `Redacted` values in the config of a typed definition. The result is plain data, together with
 * a list of the values that were supplied in these ways, because those may be secrets.
 */
import { Config, Effect, Redacted, Result, Schema, SchemaIssue } from "effect"
import { isPlainObject } from "../../model/input.ts"

type Path = ReadonlyArray<string>

/** A text, number or other single value that came from a `Config` or a `Redacted`. */
export interface SuppliedValue {
  readonly path: Path
  readonly value: unknown
  readonly isRedacted: boolean
}

/** A `Config` that could not be read. */
export interface UnreadConfig {
  readonly path: Path
  readonly reason: string
}

export interface ReadConfig {
  /** The config without any `Config` or `Redacted`. It has empty text in place of a `Config` that could not be read. */
  readonly plain: Record<string, unknown>
  readonly supplied: ReadonlyArray<SuppliedValue>
  readonly unread: ReadonlyArray<UnreadConfig>
}

/** What a value was wrapped in. A `Redacted` inside a `Config`, or around a list, makes all that it holds redacted. */
type Wrapper = "none" | "Config" | "Redacted"

/** Says which variable is at fault. Effect's own message for one that is not set is only "Expected string". */
const reasonOf = ({ cause }: Config.ConfigError): string => {
  if (!Schema.isSchemaError(cause)) return `its Config cannot be read: ${cause.message}`
  const [first] = SchemaIssue.makeFormatterStandardSchemaV1()(cause.issue).issues
  const variable = first?.path?.map(String).join("_") || "its Config"
  return `${variable} is not set, or is invalid (${first?.message}); set it where the program starts`
}

export const readSuppliedValues = Effect.fnUntraced(function* (config: object): Effect.fn.Return<ReadConfig> {
  const supplied: Array<SuppliedValue> = []
  const unread: Array<UnreadConfig> = []

  const read = Effect.fnUntraced(function* (value: unknown, path: Path, wrapper: Wrapper): Effect.fn.Return<unknown> {
    if (Redacted.isRedacted(value)) return yield* read(Redacted.value(value), path, "Redacted")
    if (Config.isConfig(value)) {
      const result = yield* Effect.result(value)
      if (Result.isSuccess(result)) return yield* read(result.success, path, wrapper === "none" ? "Config" : wrapper)
      unread.push({ path, reason: reasonOf(result.failure) })
      return ""
    }
    if (Array.isArray(value)) {
      return yield* Effect.forEach(value, (item, index) => read(item, [...path, `${index}`], wrapper))
    }
    if (isPlainObject(value)) {
      const entries: Array<[string, unknown]> = []
      for (const [key, written] of Object.entries(value)) {
        const plain = yield* read(written, [...path, key], wrapper)
        // `Config.withDefault(undefined)` leaves an optional key out.
        if (plain !== undefined || !Config.isConfig(written)) entries.push([key, plain])
      }
      return Object.fromEntries(entries)
    }
    if (wrapper !== "none" && value !== undefined) supplied.push({ path, value, isRedacted: wrapper === "Redacted" })
    return value
  })

  const plain = (yield* read(config, [], "none")) as Record<string, unknown>
  return { plain, supplied, unread }
})
