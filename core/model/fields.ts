import type { ListScope } from "./lists.ts"

/**
 * The type of a field that a selector yields. Predicates are checked against it, and it decides the JSON of a match's
 * event and how the match's ID is derived.
 *
 * A source gives an array for a `list`, an object for a `record`, and for the other kinds what {@link ScalarKind} says.
 * If a value does not fit its kind, the event is skipped, and its monitor gets the fault `events_undecodable`. A
 * recheck reads the event again after each reload of the plugin, and after each restart.
 */
export type FieldType = (
  | { readonly kind: ScalarKind; readonly optional?: boolean; readonly width?: Width }
  | { readonly kind: "list"; readonly items: FieldType; readonly optional?: boolean }
  | RecordType
) & {
  /** Leaves an optional field out of the JSON while it is null, so that a new field changes no event that lacks it. */
  readonly sparse?: boolean
  /**
   * @internal Leaves a string's first character out of a match's id if it is U+FEFF. Up to 0.12.0, the strings of
   * contracts lost that character when they were decoded, and ids never change.
   */
  readonly idSkipsBom?: boolean
}

/** The exact length of `bytes`, or the range of an `int`. Literals and values of lists outside it are refused. */
export interface Width {
  readonly bits: number
  readonly signed?: boolean
}

/**
 * The kind of a field that holds a single value.
 *
 * | kind | the source gives | in JSON | in a predicate |
 * | --- | --- | --- | --- |
 * | `bool` | a boolean | boolean | `bool` |
 * | `int` | a `bigint` | decimal string | `int` |
 * | `number` | a whole `number` below 2^53 | number | `int` |
 * | `double` | any finite `number` | number | `double` |
 * | `string` | a string | string | `string` |
 * | `bytes` | `0x` and lowercase hex | string | `bytes` |
 * | `address` | a string, in the source's canonical form | string, as the source formats it | `address` |
 */
export type ScalarKind = "bool" | "int" | "number" | "double" | "string" | "bytes" | "address"

/** A record. `positional` records are hashed by position, so renaming an argument keeps the match id. */
export interface RecordType {
  readonly kind: "record"
  readonly fields: { readonly [name: string]: FieldType }
  readonly positional?: boolean
  readonly optional?: boolean
  /**
   * The variants of a value that has several, such as the arguments of one of several events. A value names its form
   * under the key `FORM`, and is rendered and hashed as if that were the only form. `fields` then lists what predicates
   * may read: the fields whose type agrees across forms, optional if a form lacks them.
   */
  readonly forms?: { readonly [form: string]: RecordType }
}

/** The key under which a value names its form, for records with `forms`. */
export const FORM: unique symbol = Symbol.for("blockwatcher/form")

/** Looks up the entry for a value's form; undefined if there is none. */
export const ofForm = <A>(forms: ReadonlyMap<string, A>, value: object): A | undefined => {
  const form = (value as { readonly [FORM]?: string })[FORM]
  return form === undefined ? undefined : forms.get(form)
}

/** A value of a field; the type says how to read it. An absent optional field is null. */
export type FieldValue =
  | null
  | boolean
  | number
  | bigint
  | string
  | ReadonlyArray<FieldValue>
  | { readonly [name: string]: FieldValue }

/** The values of an event by their names, as predicates and templates read them. */
export type Fields = { readonly [name: string]: FieldValue }

/**
 * The key under which an event's fields say what its source could not read, and why: `"reads: …"`. The event is not
 * evaluated, and becomes a dead letter. A sample is skipped instead. Declare such a field optional, and leave the event
 * out if `mayMatch` is false without it.
 */
export const UNREAD: unique symbol = Symbol.for("blockwatcher/unread")

/** @internal */
export const unreadOf = (fields: Fields): string | undefined => (fields as { readonly [UNREAD]?: string })[UNREAD]

/**
 * Set to true in a member's last fields to say that it has no more samples. Such an event matches nothing, and only ends the
 * alert of the member in the field `key`.
 */
export const DEPARTED: unique symbol = Symbol.for("blockwatcher/departed")

export const hasDeparted = (fields: Fields): boolean => DEPARTED in fields

/** The key under which an event's fields hold those that its JSON shows in their place. Expressions and ids ignore them. */
export const SHOWN: unique symbol = Symbol.for("blockwatcher/shown")

/** For fields that a selector lacks, by path: what to do to get them. Shown when an expression uses one. */
export type FieldHints = { readonly [path: string]: string }

/** The type of the field at a path such as `["args", "to"]`, or undefined if there is no such field. */
export const fieldTypeAt = (fields: RecordType, path: ReadonlyArray<string>): FieldType | undefined =>
  path.reduce<FieldType | undefined>(
    (type, key) => (type?.kind === "record" && Object.hasOwn(type.fields, key) ? type.fields[key] : undefined),
    fields,
  )

/** How a plugin parses and formats addresses. Events and match ids use the canonical form. */
export interface AddressFormat {
  /**
   * Converts user input to the canonical form; null if it is not an address. Lists belong to no network, so a new value
   * is refused as a wrong checksum if any source's parser accepts it only in lower case.
   */
  readonly parse: (text: string) => string | null
  /** Formats a canonical address for JSON (on EVM: with its checksum). */
  readonly format: (canonical: string) => string
  /** Ends a sentence about a text that does not parse: `is an address of Litecoin, not of Bitcoin`. */
  readonly fault?: (text: string) => string
}

/** For a text that is not an address: what the format says of it, or what to do if only its case is wrong. Otherwise null. */
export const addressFault = (address: AddressFormat, text: string): string | null =>
  address.fault?.(text) ??
  (address.parse(text.toLowerCase()) === null
    ? null
    : "has a wrong checksum; look for a typing error, or write it in lower case")

/** What a selector yields. `identity` lists the paths (`block.hash`, `args`) that identify an event. */
export interface EventShape {
  readonly fields: RecordType
  readonly identity: ReadonlyArray<string>
  readonly address: AddressFormat
  readonly listScope?: ListScope | undefined
  readonly hints?: FieldHints
  /** Whether the events are repeated readings of a value. */
  readonly samples?: boolean | undefined
}

/** Any value that JSON can hold. */
export type Json = null | boolean | number | string | ReadonlyArray<Json> | { readonly [key: string]: Json }
/** An object whose values are JSON. */
export type JsonObject = { readonly [key: string]: Json }
