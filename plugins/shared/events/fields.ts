/* Derives the fields of an event from its Schema: their types, and their values from what the Schema decodes. */
import { isDeepStrictEqual } from "node:util"
import { DateTime, identity, Schema, SchemaAST } from "effect"
import type { AddressFormat, FieldType, FieldValue, ScalarKind } from "../../../core/plugin/index.ts"
import { immediate } from "../../../core/plugin/index.ts"

const IS_ADDRESS = "blockwatcher/address"

/**
 * The Schema of an address. Selectors, lists and predicates compare it in its canonical form, which the plugin's `address`
 * gives. By default, that ignores the case of `0x` hex.
 *
 * ```ts
 * event: Schema.Struct({ to: Address, amount: Schema.BigIntFromString })
 * ```
 */
export const Address: Schema.String = Schema.String.annotate({ [IS_ADDRESS]: true })

/** One field of an event. */
export interface Field {
  readonly type: FieldType
  /** Turns a decoded value into the field's value. Throws if the field cannot hold it. */
  readonly valueOf: (decoded: any) => FieldValue
}

const refuse = (path: string, advice: string): never => {
  throw new TypeError(`${path} cannot be a field: ${advice}`)
}

const ANY_OTHER = "decode it to a string, number, bigint, boolean, date, Array or Struct, or leave it out"
const UNION =
  "the members of a union must be of one kind. For several kinds of events, write one Struct with `type: Schema.Literals([…])`, and make the fields optional that only some kinds have"

const scalar = (kind: ScalarKind, valueOf: Field["valueOf"] = identity): Field => ({ type: { kind }, valueOf })

const representationOf = ({ annotations }: { readonly annotations?: Schema.Annotations.Annotations | undefined }) =>
  (annotations?.["representation"] as { readonly id?: string } | undefined)?.id

const isInt = (check: SchemaAST.Check<unknown>): boolean =>
  check._tag === "FilterGroup" ? check.checks.some(isInt) : representationOf(check) === "effect/schema/isInt"

/** A safe integer, or a date as its ms since 1970. One field serves both, because a union may mix them. */
const WHOLE = scalar("number", (value) => (DateTime.isDateTime(value) ? DateTime.toEpochMillis(value) : Number(value)))

const double = (path: string): Field =>
  scalar("double", (value) => {
    if (Number.isFinite(value)) return value
    throw new Error(`${path}: Expected a finite number`)
  })

const literal = (value: unknown, path: string): Field => {
  if (typeof value === "number") return Number.isSafeInteger(value) ? WHOLE : double(path)
  return scalar(typeof value === "string" ? "string" : typeof value === "bigint" ? "int" : "bool")
}

const optional = ({ type, valueOf }: Field): Field => ({
  type: { ...type, optional: true },
  valueOf: (value) => (value === undefined || value === null ? null : valueOf(value)),
})

/** The field that holds each of these alternatives. */
const common = (members: ReadonlyArray<Field>, path: string, advice: string): Field => {
  const [first = refuse(path, ANY_OTHER), ...others] = members
  if (others.every(({ type }) => isDeepStrictEqual(type, first.type))) return first
  const isNumeric = members.every(({ type }) => (type.kind === "number" || type.kind === "double") && !type.optional)
  return isNumeric ? double(path) : refuse(path, advice)
}

/** The Struct of a Class, or the AST itself. */
export const withoutClass = (ast: SchemaAST.AST): SchemaAST.AST => {
  const isClass = ast._tag === "Declaration" && representationOf(ast) === undefined && ast.typeParameters.length === 1
  return isClass && ast.typeParameters[0]!._tag === "Objects" ? SchemaAST.toType(ast.typeParameters[0]!) : ast
}

/**
 * The field for the decoded side of a Schema. Throws if no field can hold its values.
 *
 * @param path names the field in errors
 */
export const fieldOf = (given: SchemaAST.AST, path: string, address: AddressFormat): Field => {
  const ast = withoutClass(given)
  switch (ast._tag) {
    case "String":
      if (ast.annotations?.[IS_ADDRESS] !== true) return scalar("string")
      return scalar("address", (text: string) => {
        const canonical = immediate("address.parse", address.parse(text))
        if (typeof canonical === "string") return canonical
        throw new Error(`${path}: Expected an address`)
      })
    case "TemplateLiteral":
      return scalar("string")
    case "Boolean":
      return scalar("bool")
    case "BigInt":
      return scalar("int")
    case "Number":
      return ast.checks?.some(isInt) ? WHOLE : double(path)
    case "Literal":
      return literal(ast.literal, path)
    case "Enum":
      return common(
        ast.enums.map(([, value]) => literal(value, path)),
        path,
        UNION,
      )
    case "Declaration":
      return /^effect\/schema\/Date(Time(Utc|Zoned))?$/.test(representationOf(ast) ?? "")
        ? WHOLE
        : refuse(path, ANY_OTHER)
    case "Arrays": {
      const members = [...ast.elements, ...ast.rest].map((item) => fieldOf(item, `${path}.*`, address))
      const { type, valueOf } = common(members, path, "the items of a tuple must be of one kind; decode it to a Struct")
      return { type: { kind: "list", items: type }, valueOf: (items: Array<unknown>) => Array.from(items, valueOf) }
    }
    case "Objects": {
      if (ast.indexSignatures.length > 0) return refuse(path, "name the keys of a Record in a Struct, or leave it out")
      const members = ast.propertySignatures.map(({ name, type }) => {
        const field = fieldOf(type, `${path}.${String(name)}`, address)
        return [String(name), SchemaAST.isOptional(type) ? optional(field) : field] as const
      })
      return {
        type: { kind: "record", fields: Object.fromEntries(members.map(([name, { type }]) => [name, type])) },
        valueOf: (value) => Object.fromEntries(members.map(([name, { valueOf }]) => [name, valueOf(value[name])])),
      }
    }
    case "Union": {
      const present = ast.types.filter(({ _tag }) => _tag !== "Null" && _tag !== "Undefined")
      const field = common(
        present.map((member) => fieldOf(member, path, address)),
        path,
        UNION,
      )
      return present.length < ast.types.length ? optional(field) : field
    }
    default:
      return refuse(path, ANY_OTHER)
  }
}
