import type { FieldType, RecordType } from "../../model/fields.ts"
import { type FunctionDescription, overloadDescriptions } from "./functions.ts"
import { comprehensionDescriptions } from "./lists.ts"
import { nameOf, typeOfField } from "./types.ts"

export type { FunctionDescription }

export interface FieldDescription {
  /** The field as a predicate writes it: `args.value`, `args["in"]`. `[0]` stands for any element of a list. */
  readonly path: string
  /** The name of the field's type, such as `int`, `address`, `list<address>` or `record`. */
  readonly type: string
  /** Whether it or a record around it may be absent, which `has()` tests. */
  readonly optional: boolean
}

/** A name that the parser accepts after a dot. */
const PLAIN_NAME = /^(?!(?:in|true|false|null)$)[A-Za-z_]\w*$/

const membersOf = (path: string, field: FieldType, optional: boolean): ReadonlyArray<FieldDescription> => {
  if (field.kind === "list") return membersOf(`${path}[0]`, field.items, optional)
  if (field.kind !== "record") return []
  return Object.entries(field.fields).flatMap(([name, inner]) =>
    withMembers(PLAIN_NAME.test(name) ? `${path}.${name}` : `${path}[${JSON.stringify(name)}]`, inner, optional),
  )
}

const withMembers = (path: string, field: FieldType, isInOptional: boolean): ReadonlyArray<FieldDescription> => {
  const optional = isInOptional || field.optional === true
  return [{ path, type: nameOf(typeOfField(field)), optional }, ...membersOf(path, field, optional)]
}

/** The fields that an expression can read, each record before its members. */
export const describeFields = ({ fields }: RecordType): ReadonlyArray<FieldDescription> =>
  Object.entries(fields).flatMap(([name, field]) => withMembers(name, field, false))

/** The functions that an expression can call, once for each overload. */
export const describeFunctions = (): ReadonlyArray<FunctionDescription> => [
  { name: "has", receiver: null, signature: "has(field)", result: "bool" },
  { name: "list", receiver: null, signature: 'value in list("id")', result: "bool" },
  ...overloadDescriptions(),
  ...comprehensionDescriptions(),
]
