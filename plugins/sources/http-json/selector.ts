import { Schema } from "effect"
import type { FieldType, Problem, RecordType, SourcePlugin } from "../../../core/plugin/index.ts"
import { TIME_FIELD } from "../../shared/worded-values.ts"
import { keysOf, normalPath, Path } from "./path.ts"

const MAX_FIELDS = 50

const Type = Schema.Literals(["int", "double", "bool", "string", "bytes", "address", "list", "time"])
type Type = typeof Type.Type

export interface Fields {
  readonly [name: string]: Type | { readonly type: Type; readonly path?: Path; readonly fields?: Fields }
}

const Fields: Schema.Codec<Fields> = Schema.Record(
  Schema.String,
  Schema.Union([
    Type,
    Schema.Struct({
      type: Type.annotateKey({ description: "The field's type. A time without a zone is taken as UTC." }),
      path: Schema.optionalKey(Path).annotateKey({ description: "Where its value is. By default, at its name." }),
      fields: Schema.optionalKey(Schema.suspend(() => Fields)).annotateKey({
        description: "For a list: the fields of each of its elements. One invalid value makes the whole list invalid.",
      }),
    }),
  ]),
)

export const Selector = Schema.Struct({
  fields: Fields.annotateKey({ description: "The fields of an event by name: each a type, or a type and a path." }),
})
export type Selector = typeof Selector.Type

/** The type of a field. Its JSON is part of what is remembered, so the form of a kind must not change. */
export type ValueType =
  | { readonly kind: Exclude<Type, "list"> }
  | { readonly kind: "list"; readonly items: ValueType }
  | { readonly kind: "record"; readonly fields: ReadonlyArray<SelectedField> }

export interface SelectedField {
  readonly name: string
  readonly path: Path
  readonly type: ValueType
}

const STRINGS = { kind: "list", items: { kind: "string" } } as const

/**
 * The type of a list of records. Their fields are sorted, so that the order in the selector does not change what is
 * remembered.
 */
const recordsOf = (fields: Fields): ValueType => ({
  kind: "list",
  items: { kind: "record", fields: selectedFields({ fields }).toSorted((a, b) => (a.name < b.name ? -1 : 1)) },
})

export const selectedFields = (selector: Selector): ReadonlyArray<SelectedField> =>
  Object.entries(selector.fields).map(([name, field]) => {
    const {
      type: kind,
      path = name,
      fields,
    }: Exclude<Fields[string], Type> = typeof field === "string" ? { type: field } : field
    const type: ValueType = kind !== "list" ? { kind } : fields === undefined ? STRINGS : recordsOf(fields)
    return { name, path: normalPath(path), type: keysOf(path).includes("*") ? { kind: "list", items: type } : type }
  })

const fieldTypeOf = (type: ValueType): FieldType => {
  if (type.kind === "list") return { kind: "list", items: fieldTypeOf(type.items) }
  if (type.kind === "record") return recordTypeOf(type.fields)
  return type.kind === "time" ? TIME_FIELD : { kind: type.kind }
}

export const recordTypeOf = (fields: ReadonlyArray<SelectedField>): RecordType => ({
  kind: "record",
  fields: Object.fromEntries(fields.map(({ name, type }) => [name, { ...fieldTypeOf(type), optional: true }])),
})

/** The paths that a field's name can mean, for a message. A name with a dot can mean two keys or one. */
const pathsFor = (name: string): string =>
  (name.includes(".") ? [name, [name]] : [name]).map((path) => JSON.stringify(path)).join(" or ")

const problemOf = (name: string, field: Fields[string], path: string): Problem | null => {
  if (!/^[A-Za-z_]\w*$/.test(name))
    return {
      path,
      message: `a name has only letters, digits and '_'; write "name": { "type": …, "path": ${pathsFor(name)} }`,
    }
  if (typeof field === "string" || field.fields === undefined) return null
  if (field.type !== "list") return { path: `${path}.fields`, message: 'is only for "type": "list"' }
  return Object.keys(field.fields).length > 0
    ? null
    : { path: `${path}.fields`, message: 'is empty; name the fields of each element, as in { "weight": "int" }' }
}

/** The problem of each field, also of those in lists. */
const checkFields = (fields: Fields, at: string): ReadonlyArray<Problem | null> =>
  Object.entries(fields).flatMap(([name, field]) => [
    problemOf(name, field, `${at}.${name}`),
    ...(typeof field === "string" ? [] : checkFields(field.fields ?? {}, `${at}.${name}.fields`)),
  ])

export const describeSelector = (selector: Selector): ReturnType<SourcePlugin["describe"]> => {
  const checked = checkFields(selector.fields, "fields")
  const problems = checked.filter((problem) => problem !== null)
  if (checked.length > MAX_FIELDS) problems.push({ path: "fields", message: `select at most ${MAX_FIELDS} fields` })
  if (problems.length > 0) return { problems }
  const fields = recordTypeOf(selectedFields(selector))
  return {
    fields: {
      kind: "record",
      fields: {
        kind: { kind: "string" },
        id: { kind: "string", optional: true },
        fields,
        changed: STRINGS,
        invalid: STRINGS,
        previous: { kind: "record", optional: true, fields: { fields, timestamp: { kind: "number" } } },
        timestamp: { kind: "number" },
      },
    },
    plotted: "fields",
    identity: ["id", "fields"],
  }
}
