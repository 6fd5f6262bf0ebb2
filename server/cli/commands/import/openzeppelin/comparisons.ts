/*
 * Translates one comparison of an OpenZeppelin Monitor expression into CEL, the language of predicates. The imported
 * monitor must select the same events, although those expressions ignore case and may compare an integer with a
 * fraction.
 *
 * `compare` chooses by the operator (equality, text search or order), and then by the type of the field. Lists and
 * records are compared member by member. The result is CEL, a constant if the outcome is already known, or null if the
 * operator does not apply.
 *
 * For example, on an integer field, `> 1.5` becomes `> 1`, `>= 1.5` becomes `>= 2`, and `== 1.5` is the constant false.
 * So is `== 300` on a uint8.
 */
import type { FieldType } from "../../../../../core/model/for-server.ts"
import { all, any, celOf, type Condition, member, not, quote } from "./cel.ts"
import { type Operator, parseValue, Untranslatable, type Value } from "./expression.ts"

/** A value of an event, and the CEL that reads it. */
export interface Field {
  readonly cel: string
  readonly type: FieldType
}

const NUMBER = /^(?:0x[\da-f]{1,128}|-?\d{1,150}(?:\.\d+)?)$/i

/** The integers next to a number. They are equal if it is whole. */
const boundsOf = (text: string): { readonly floor: bigint; readonly ceiling: bigint } | null => {
  if (!NUMBER.test(text)) return null
  const [whole, fraction = ""] = text.split(".")
  const truncated = BigInt(whole!)
  if (!/[1-9]/.test(fraction)) return { floor: truncated, ceiling: truncated }
  return text.startsWith("-")
    ? { floor: truncated - 1n, ceiling: truncated }
    : { floor: truncated, ceiling: truncated + 1n }
}

const MAX_SPELLINGS = 32

/**
 * The spellings of a text that a comparison which ignores case must look for. CEL lowers only ASCII, so each other
 * letter comes in both cases.
 */
const spellingsOf = (text: string): ReadonlyArray<string> => {
  let spellings = [""]
  for (const char of text.toLowerCase()) {
    const upper = char.toUpperCase()
    const cases = char > "\u007f" && upper !== char && upper.toLowerCase() === char ? [char, upper] : [char]
    spellings = spellings.flatMap((start) => cases.map((one) => start + one))
    if (spellings.length > MAX_SPELLINGS)
      throw new Untranslatable("its text has too many letters outside ASCII, which predicates compare with case")
  }
  return spellings
}

const widthOf = (type: FieldType) => ("width" in type ? type.width : undefined)

const scalarEquals = ({ cel, type }: Field, text: string): Condition => {
  const lower = text.toLowerCase()
  const width = widthOf(type)
  switch (type.kind) {
    case "string":
      return any(spellingsOf(text).map((spelling) => `${cel}.lowerAscii() == ${quote(spelling)}`))
    case "bool":
      return lower === "true" ? cel : lower === "false" && `!${cel}`
    case "address":
      return /^0x[\da-f]{40}$/.test(lower) && `${cel} == '${lower}'`
    case "bytes": {
      const fits = width === undefined || lower.length === 2 + width.bits / 4
      return fits && /^0x(?:[\da-f]{2})*$/.test(lower) && `${cel} == '${lower}'`
    }
    default: {
      const { floor, ceiling } = boundsOf(text) ?? {}
      if (floor === undefined || floor !== ceiling) return false
      const fits = width === undefined || floor === (width.signed ? BigInt.asIntN : BigInt.asUintN)(width.bits, floor)
      return fits && `${cel} == ${floor}`
    }
  }
}

const isCompound = ({ type }: Field): boolean => type.kind === "list" || type.kind === "record"

export const membersOf = ({ cel, type }: Field): ReadonlyArray<Field & { readonly name: string }> =>
  type.kind === "record"
    ? Object.entries(type.fields).map(([name, type]) => ({ name, type, cel: member(cel, name) }))
    : []

const equals = (field: Field, value: Value): Condition => {
  if (typeof value === "string") return !isCompound(field) && scalarEquals(field, value)
  const { cel, type } = field
  if (type.kind === "list") {
    if (!Array.isArray(value)) return false
    const items = value.map((item, i) => equals({ cel: `${cel}[${i}]`, type: type.items }, item))
    return all([`size(${cel}) == ${value.length}`, ...items])
  }
  const members = membersOf(field)
  const values = [...value.values()]
  if (type.kind !== "record" || values.length !== members.length) return false
  return all(
    members.map((one, i) => {
      const wanted: Value | undefined = value instanceof Map ? value.get(one.name) : values[i]
      return wanted !== undefined && equals(one, wanted)
    }),
  )
}

/** Whether a value at any depth equals the text. */
const holds = (field: Field, text: string, depth = 0): Condition => {
  if (field.type.kind === "record") return any(membersOf(field).map((one) => holds(one, text, depth)))
  // The zero address must not find the number 0.
  if (field.type.kind === "int" && !/^-?\d+$/.test(text)) return false
  if (field.type.kind !== "list") return scalarEquals(field, text)
  const name = depth === 0 ? "item" : `item${depth + 1}`
  const inner = holds({ cel: name, type: field.type.items }, text, depth + 1)
  return inner !== false && `${field.cel}.exists(${name}, ${celOf(inner)})`
}

const METHODS = { contains: "contains", starts_with: "startsWith", ends_with: "endsWith" }

const search = (field: Field, operator: keyof typeof METHODS, text: string): Condition | null => {
  const { cel, type } = field
  const method = METHODS[operator]
  if (type.kind === "string") return any(spellingsOf(text).map((one) => `${cel}.lowerAscii().${method}(${quote(one)})`))
  if (type.kind === "bytes") return /^(?:0x)?[\da-f]*$/i.test(text) && `${cel}.${method}('${text.toLowerCase()}')`
  return operator === "contains" && isCompound(field) ? holds(field, text) : null
}

const order = ({ cel, type }: Field, operator: "<" | "<=" | ">" | ">=", text: string): Condition | null => {
  const bounds = boundsOf(text)
  if (type.kind !== "int" || bounds === null) return null
  return `${cel} ${operator} ${operator === ">" || operator === "<=" ? bounds.floor : bounds.ceiling}`
}

/** Translates one comparison. Null if the operator does not apply to such a field or value. Throws `Untranslatable`. */
export const compare = (field: Field, operator: Operator, value: Value): Condition | null => {
  if (field.type.kind === "int" && !NUMBER.test(`${value}`)) return null
  if (field.type.kind === "bool" && !/^(true|false)$/i.test(`${value}`)) return null
  if (operator === "==" || operator === "!=") {
    const same = equals(field, isCompound(field) && typeof value === "string" ? parseValue(value) : value)
    return operator === "==" ? same : not(same)
  }
  if (typeof value !== "string") return null
  return operator === "contains" || operator === "starts_with" || operator === "ends_with"
    ? search(field, operator, value)
    : order(field, operator, value)
}
