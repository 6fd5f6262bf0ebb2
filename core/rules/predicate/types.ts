import type { FieldType, RecordType, Width } from "../../model/fields.ts"

/**
 * The type of an expression. `bytes` is a string of lower-case 0x hex. `unknown` is the element type of `[]`, and the
 * type of anything already refused, so that one mistake is reported only once.
 */
export type CelType =
  | {
      readonly kind: "bool" | "int" | "double" | "string" | "bytes" | "address" | "unknown"
      readonly width?: Width
      /** The kind that the source has declared, if that has another name. */
      readonly declared?: "number"
    }
  | { readonly kind: "list"; readonly items: CelType }
  | { readonly kind: "record"; readonly fields: RecordType["fields"] }

export const BOOL: CelType = { kind: "bool" }
export const INT: CelType = { kind: "int" }
export const DOUBLE: CelType = { kind: "double" }
export const STRING: CelType = { kind: "string" }
export const BYTES: CelType = { kind: "bytes" }
export const UNKNOWN: CelType = { kind: "unknown" }

export const listOf = (items: CelType): CelType => ({ kind: "list", items })

/** The type that a field has in a predicate. */
export const typeOfField = (field: FieldType): CelType => {
  switch (field.kind) {
    case "number":
      return { kind: "int", declared: "number" }
    case "list":
      return listOf(typeOfField(field.items))
    case "record":
      return { kind: "record", fields: field.fields }
    default:
      return field.width === undefined ? { kind: field.kind } : { kind: field.kind, width: field.width }
  }
}

/** A type's name in messages: `int`, `list<address>`, `record`. */
export const nameOf = (type: CelType): string =>
  type.kind === "list" ? (type.items.kind === "unknown" ? "list" : `list<${nameOf(type.items)}>`) : type.kind

/** The name of a type with its article. */
export const aTypeNamed = (type: CelType): string =>
  `${type.kind === "int" || type.kind === "address" ? "an" : "a"} ${nameOf(type)}`

/** What the values of a type with a width look like; null for other types. */
export const nameOfWidth = (type: CelType): string | null => {
  if (!("width" in type)) return null
  const { bits, signed = false } = type.width
  if (type.kind === "bytes") return `0x and ${bits / 4} hex digits`
  return `${signed ? "a signed" : "an unsigned"} integer of ${bits} bits`
}

/** False for hex or an integer that is outside the width of a type. */
export const fitsWidth = (type: CelType, value: unknown): boolean => {
  if (!("width" in type)) return true
  const { bits, signed = false } = type.width
  if (typeof value === "string") return value.length === 2 + bits / 4
  return typeof value !== "bigint" || value === (signed ? BigInt.asIntN(bits, value) : BigInt.asUintN(bits, value))
}

/** Whether a type is `string` or `bytes`. Bytes behave like strings, except for how their literals are parsed. */
export const isText = (type: CelType): boolean => type.kind === "string" || type.kind === "bytes"

/** The common type of both, or null if there is none. */
export const join = (a: CelType, b: CelType): CelType | null => {
  if (b.kind === "unknown") return a
  if (a.kind === "unknown") return b
  if (a.kind === "list" && b.kind === "list") {
    const items = join(a.items, b.items)
    return items === null ? null : listOf(items)
  }
  if (a.kind === "record" && b.kind === "record") return a.fields === b.fields ? a : null
  if (a.kind === b.kind) return nameOfWidth(a) === nameOfWidth(b) ? a : ({ kind: a.kind } as CelType)
  return isText(a) && isText(b) ? STRING : null
}

/** A record's fields and their types for a message: `from (address), value (int)`. */
export const listFields = (fields: RecordType["fields"]): string =>
  Object.entries(fields)
    .map(([name, field]) => `${name} (${nameOf(typeOfField(field))})`)
    .join(", ")

/** What a whole expression is for. */
export interface Purpose {
  /** How messages name it: `the predicate`. */
  readonly name: string
  /** What to write instead of an empty one. */
  readonly instead: string
  readonly accepts: (type: CelType) => boolean
  /** What is accepted, for messages. */
  readonly accepted: string
  /** Whether it runs on incomplete events. */
  readonly isPartial?: boolean
}
