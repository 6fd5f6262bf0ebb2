import { isHexOrAddress } from "../../../../../core/base/list-text/cells.ts"
import { type JsonSchema, namedValues } from "./schema.ts"

/* Converts between what is typed and what is stored. Text that cannot be read stays text, so that it is refused. */

/** Stands for the empty text, as an empty field leaves its key out. */
const EMPTY = '""'

/** Drops the spaces and invisible characters that a paste brings. */
export const trimmed = (text: string): string =>
  text.replace(/^[\s\p{Cf}]+/u, "").replace(/(?<![\s\p{Cf}])[\s\p{Cf}]+$/u, "")

const takes = (members: ReadonlyArray<JsonSchema>, ...types: ReadonlyArray<string>): boolean =>
  members.some((member) => member.enum === undefined && types.includes(member.type as string))

/** The number, unless it would lose digits. */
const exactNumber = (text: string): number | undefined => {
  const number = Number(text)
  const isExact = Number.isSafeInteger(number) || (!Number.isInteger(number) && text.length <= 17)
  return /^[+-]?(?:\d+\.?\d*|\.\d+)$/.test(text) && isExact ? number : undefined
}

export const textOfScalar = (value: unknown): string => (value === "" ? EMPTY : String(value ?? ""))

export const scalarOfText = (members: ReadonlyArray<JsonSchema>, written: string): unknown => {
  const text = trimmed(written)
  if (text === "") return undefined
  const named = namedValues(members).find((value) => String(value) === text)
  if (named !== undefined) return named
  if (takes(members, "string")) {
    const number = exactNumber(text)
    const isTaken = takes(members, "number") || (takes(members, "integer") && Number.isInteger(number))
    return isTaken && String(number) === text ? number : text === EMPTY ? "" : text
  }
  // Where a fraction is allowed, a comma may be its separator.
  const grouped = takes(members, "number") ? /^\d{1,3}(?:[_\s]\d{3})+$/ : /^\d{1,3}(?:[,_\s]\d{3})+$/
  return exactNumber(grouped.test(text) ? text.replaceAll(/\D/g, "") : text) ?? text
}

/** Why a value is not a number that its field takes. A number that is too small may be unfinished, so the server says that. */
export const numberError = (members: ReadonlyArray<JsonSchema>, value: unknown): string | undefined => {
  const [{ type, maximum = Number.MAX_SAFE_INTEGER } = {}, ...others] = members
  if (value == null || value === "-" || others.length > 0 || (type !== "integer" && type !== "number")) return undefined
  if (Number(value) > maximum) return `Write at most ${maximum.toLocaleString("en-US")}.`
  if (type === "integer") return Number.isInteger(value) ? undefined : "Write a whole number, without a unit."
  return typeof value === "number" ? undefined : "Write a number, such as 2.5, without a unit."
}

/**
 * Splits a text into its lines. A line of addresses is split further, because they are also pasted with commas or
 * spaces between them.
 */
export const linesOf = (text: string): ReadonlyArray<string> =>
  text.split("\n").flatMap((line) => {
    const words = line.split(/[\s,;]+/).filter((word) => word !== "")
    return words.length > 0 && words.every(isHexOrAddress) ? words : [line]
  })

/** Parses JSON, and turns an integer that would lose digits into text. Throws for text that is not JSON. */
export const parseJson = (text: string): unknown =>
  JSON.parse(text, (_, value, context?: { readonly source?: string }) =>
    Number.isInteger(value) && !Number.isSafeInteger(value) ? (context?.source ?? value) : value,
  )
