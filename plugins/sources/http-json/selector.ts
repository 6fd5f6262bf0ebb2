import { Schema } from "effect"
import type { FieldType, SourcePlugin } from "../../../core/plugin/index.ts"
import { keysOf, normalPath, Path } from "./path.ts"

const MAX_FIELDS = 50

const Type = Schema.Literals(["int", "double", "bool", "string", "bytes", "address", "list"])

export const Selector = Schema.Struct({
  fields: Schema.Record(
    Schema.String,
    Schema.Union([
      Type,
      Schema.Struct({
        type: Type.annotateKey({ description: "The field's type." }),
        path: Path.annotateKey({ description: "Where its value is." }),
      }),
    ]),
  ).annotateKey({ description: "The fields of an event by name: each a type, or a type and a path." }),
})
export type Selector = typeof Selector.Type

export interface SelectedField {
  readonly name: string
  readonly path: Path
  readonly type: FieldType
}

const STRINGS: FieldType = { kind: "list", items: { kind: "string" } }

export const selectedFields = ({ fields }: Selector): ReadonlyArray<SelectedField> =>
  Object.entries(fields).map(([name, field]) => {
    const { type: kind, path } = typeof field === "string" ? { type: field, path: name } : field
    const type: FieldType = kind === "list" ? STRINGS : { kind }
    return { name, path: normalPath(path), type: keysOf(path).includes("*") ? { kind: "list", items: type } : type }
  })

/** A name with a dot can mean two keys or one. */
const pathsFor = (name: string): string =>
  (name.includes(".") ? [name, [name]] : [name]).map((path) => JSON.stringify(path)).join(" or ")

export const describeSelector = (selector: Selector): ReturnType<SourcePlugin["describe"]> => {
  const selected = selectedFields(selector)
  const problems = selected
    .filter(({ name }) => !/^[A-Za-z_]\w*$/.test(name))
    .map(({ name }) => ({
      path: `fields.${name}`,
      message: `a name has only letters, digits and '_'; write "name": { "type": …, "path": ${pathsFor(name)} }`,
    }))
  if (selected.length > MAX_FIELDS) problems.push({ path: "fields", message: `select at most ${MAX_FIELDS} fields` })
  if (problems.length > 0) return { problems }
  const fields: FieldType = {
    kind: "record",
    fields: Object.fromEntries(selected.map(({ name, type }) => [name, { ...type, optional: true }])),
  }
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
    identity: ["id", "fields"],
  }
}
