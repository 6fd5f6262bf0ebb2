/* Reads the JSON of an event back into the values that a program computes with. */
import { Record, Schema, SchemaTransformation } from "effect"
import type { FieldType, RecordType, Width } from "./fields.ts"
import { orElse } from "./policy.ts"

/** Fields that replace those of a record. A text stands for exactly that value. */
export type Variant = { readonly [name: string]: string | FieldType }

/** The alternatives of records, by their path in the event: `""` for the event itself, or `logs.paid`. */
export type Variants = ReadonlyMap<string, ReadonlyArray<Variant>>

/** The event of a match of an `absence` gate, unless a new event resolved the alert. */
export interface Absence<Opened> {
  readonly kind: "absence"
  /** When the clock started, in seconds since 1970. */
  readonly since: number
  /** The event that started the clock; null if the gate has no `opens`. */
  readonly opened: Opened | null
  readonly block: { readonly number: number; readonly hash: string; readonly timestamp: number }
}

/** The fields of `Absence`. */
export const absenceFields = (opened: RecordType): RecordType => ({
  kind: "record",
  fields: {
    kind: { kind: "string" },
    since: { kind: "number" },
    opened: { ...opened, optional: true },
    block: {
      kind: "record",
      fields: { number: { kind: "number" }, hash: { kind: "string" }, timestamp: { kind: "number" } },
    },
  },
})

/** Integers of up to this many bits are numbers, as in viem. */
const MAX_NUMBER_BITS = 48

/** Whether a program gets an integer of this width as a number, and not as a bigint. */
export const isSmallInteger = (width: Width | undefined): boolean => (width?.bits ?? Infinity) <= MAX_NUMBER_BITS

const Digits = Schema.String.check(Schema.isPattern(/^-?\d+$/, { expected: "an integer" }))
const SmallInteger = Digits.pipe(Schema.decodeTo(Schema.Finite, SchemaTransformation.numberFromString))
const LargeInteger = Digits.pipe(Schema.decodeTo(Schema.BigInt, SchemaTransformation.bigintFromString))

type Codec = Schema.Codec<any, any>

const oneOf = (members: ReadonlyArray<Codec>): Codec => (members.length === 1 ? members[0]! : Schema.Union(members))

const hasOnlyOptional = (type: FieldType): boolean =>
  type.kind === "record" && Object.values(type.fields).every(({ optional }) => optional === true)

/** The schema of the events with these fields, and with `isAbsence` also of what that gate makes of them. */
export const eventSchema = (fields: RecordType, variants: Variants, isAbsence: boolean): Codec => {
  const struct = (own: Variant, path: ReadonlyArray<string>) =>
    Schema.Struct(Record.map(own, (type, name) => field(type, [...path, name])))

  // A match from before its monitor got another optional field must still be read, or it could not be reverted.
  const field = (type: Variant[string], path: ReadonlyArray<string>): Codec => {
    if (typeof type === "string") return Schema.Literal(type)
    if (type.optional === true) return Schema.NullOr(value(type, path)).pipe(orElse(null))
    return hasOnlyOptional(type) ? value(type, path).pipe(orElse({})) : value(type, path)
  }

  const value = (type: FieldType, path: ReadonlyArray<string>): Codec => {
    switch (type.kind) {
      case "record": {
        const forms = type.forms === undefined ? [type] : Object.values(type.forms)
        const own = variants.get(path.join(".")) ?? [{}]
        return oneOf(forms.flatMap((form) => own.map((variant) => struct({ ...form.fields, ...variant }, path))))
      }
      case "list":
        return Schema.Array(type.items.optional ? Schema.NullOr(value(type.items, path)) : value(type.items, path))
      case "int":
        return isSmallInteger(type.width) ? SmallInteger : LargeInteger
      case "number":
      case "double":
        return Schema.Finite
      case "bool":
        return Schema.Boolean
      default:
        return Schema.String
    }
  }

  const event = value(fields, [])
  if (!isAbsence) return event
  const absence = struct({ ...absenceFields(fields).fields, kind: "absence" }, [])
  return Schema.Union([event, Schema.Struct({ ...absence.fields, opened: Schema.NullOr(event) })])
}
