import type { Fields, FieldType, FieldValue } from "../../../../core/plugin/index.ts"

/* The keys of members that come from the chain. They are held as text, whatever their type. */

/** The longest key of a member, in bytes of text. A factory's record must hold twice as many characters. */
export const MAX_KEY = 256

const isComposite = ({ kind }: FieldType): boolean => kind === "list" || kind === "record"

/** The type of the field `key`. An array or tuple stays text there, so that gates can group by it. */
export const keyFieldOf = (type: FieldType): FieldType =>
  // Only the key tells the samples of a block apart, so all of a string counts for their ids.
  isComposite(type) || type.kind === "string" ? { kind: "string" } : type

/** Turns the value of a key into JSON. Tuples become arrays, so that renaming a component keeps the keys. */
const jsonOf = (type: FieldType, value: FieldValue): unknown => {
  if (type.kind === "list") return (value as ReadonlyArray<FieldValue>).map((item) => jsonOf(type.items, item))
  if (type.kind === "record")
    return Object.entries(type.fields).map(([name, part]) => jsonOf(part, (value as Fields)[name]!))
  return typeof value === "bigint" ? `${value}` : value
}

export const textOfKey = (type: FieldType, value: FieldValue): string =>
  isComposite(type) ? JSON.stringify(jsonOf(type, value)) : String(value)

/** The placeholder `key`, and one for each component of a tuple, with their values in `json`. */
export const keyPlaceholders = (
  type: FieldType,
  json: FieldValue = null,
  name = "key",
): ReadonlyArray<{ readonly name: string; readonly type: FieldType; readonly value: FieldValue }> => [
  { name, type, value: json },
  ...Object.entries(type.kind === "record" ? type.fields : {}).flatMap(([part, inner], i) =>
    keyPlaceholders(inner, Array.isArray(json) ? json[i] : null, `${name}.${part}`),
  ),
]

const parsedKey = (type: FieldType, text: string): FieldValue => {
  try {
    return isComposite(type) ? (JSON.parse(text) as FieldValue) : valueOfText(type.kind, text)
  } catch {
    // The key is of another type, because the monitor was edited.
    return null
  }
}

/** What the placeholders of a key stand for. */
export const valuesOfKey = (type: FieldType, text: string): Fields =>
  Object.fromEntries(keyPlaceholders(type, parsedKey(type, text)).map(({ name, value }) => [name, value]))

const TEXTS: Partial<Record<FieldType["kind"], RegExp>> = {
  address: /^0x[0-9a-f]{40}$/,
  bytes: /^0x([0-9a-f]{2})*$/,
  int: /^-?\d+$/,
  bool: /^(true|false)$/,
}

export const isTextOf = ({ kind }: FieldType, text: string): boolean => TEXTS[kind]?.test(text) ?? true

export const valueOfText = (kind: FieldType["kind"], text: string): FieldValue =>
  kind === "int" ? BigInt(text) : kind === "bool" ? text === "true" : text

/**
 * A key as a factory's record holds it. A string becomes hex, because it may contain anything. A key that is too long is
 * cut to one that is still too long.
 */
export const recordedKey = (type: FieldType, key: string): string =>
  keyFieldOf(type).kind === "string"
    ? `0x${Buffer.from(key).toString("hex", 0, MAX_KEY + 1)}`
    : key.slice(0, MAX_KEY + 1)

export const keyOfRecorded = (type: FieldType, recorded: string): string =>
  keyFieldOf(type).kind === "string" ? Buffer.from(recorded.slice(2), "hex").toString() : recorded
