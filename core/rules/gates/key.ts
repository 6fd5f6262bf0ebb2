import { hash } from "node:crypto"
import type { EventShape, Fields } from "../../model/fields.ts"
import type { Problem } from "../../model/problem.ts"
import { compileProgram, syntaxProblems } from "../predicate/program.ts"
import type { CelType, Purpose } from "../predicate/types.ts"

/** A gate's compiled `by` expression. */
export interface CompiledKey {
  /**
   * The key of an event. Two keys are equal exactly if the values are. Integers are exact decimals; addresses and bytes
   * use their canonical form. Throws `PredicateFailure`.
   */
  readonly keyOf: (fields: Fields) => string
  readonly type: CelType
  /** What is valid but probably a mistake, with line and column. */
  readonly warnings?: ReadonlyArray<string>
}

/** The longest key that is stored as it is. Keys are indexed, so they must be short enough for every database. */
export const LONGEST_KEY = 127

/** The text itself, or its SHA-512. The hash is longer than any plain key, so the two cannot collide. */
export const keyOfText = (text: string): string =>
  text.length <= LONGEST_KEY && text.isWellFormed() && !text.includes("\0")
    ? text
    : hash("sha512", Buffer.from(text, "utf16le"), "hex")

/** Reads a key as a person writes it, or as an alert shows it. Null if no value of the type has it. */
export const parseKey = (
  { kind }: CompiledKey["type"],
  address: EventShape["address"],
  written: string,
): string | null => {
  const text = written.trim()
  const lower = text.toLowerCase()
  const hex = /^(0x)?[\da-f]+$/.test(lower) ? lower.replace(/^(0x)?/, "0x") : null
  switch (kind) {
    case "address":
      return address.parse(text) ?? (hex === null ? null : address.parse(hex))
    case "int":
      return /^(-?\d+|0x[\da-f]+)$/.test(lower) ? String(BigInt(lower)) : null
    case "bool":
      return lower === "true" || lower === "false" ? lower : null
    default:
      if (/^[\da-f]{128}$/.test(text)) return text
      return kind === "bytes" ? hex && keyOfText(hex) : keyOfText(written)
  }
}

const KINDS: ReadonlySet<string> = new Set(["string", "bytes", "address", "bool", "int"])

const PURPOSE: Purpose = {
  name: "the key",
  instead: "write a field, as in args.from, or leave it out to count all hits together",
  accepts: ({ kind }) => KINDS.has(kind),
  accepted: "a string, an address, bytes, a bool or an int, as in args.from",
}

const DISTINCT: Purpose = {
  ...PURPOSE,
  name: "the value",
  instead: "write a field, as in args.owner, or leave it out to count every hit",
}

/** Checks only the syntax of a key expression, which needs no event shape. */
export const keySyntax = (source: string): ReadonlyArray<Problem> => syntaxProblems(source, PURPOSE)

/** Checks only the syntax of a threshold's `distinct`. */
export const distinctSyntax = (source: string): ReadonlyArray<Problem> => syntaxProblems(source, DISTINCT)

/**
 * Compiles the CEL expression that groups a gate's hits, or returns every problem with its line and column. Its value
 * has the same type for all events.
 */
export const compileKey = (
  source: string,
  shape: EventShape,
  purpose = PURPOSE,
): CompiledKey | { readonly problems: ReadonlyArray<Problem> } => {
  const program = compileProgram(source, shape, purpose, (value) =>
    typeof value === "string" ? keyOfText(value) : String(value),
  )
  return "problems" in program ? program : { keyOf: program.evaluate, type: program.type, warnings: program.warnings }
}

/** Compiles the expression whose different values a threshold counts. They are compared as keys are. */
export const compileDistinct = (source: string, shape: EventShape): ReturnType<typeof compileKey> =>
  compileKey(source, shape, DISTINCT)
