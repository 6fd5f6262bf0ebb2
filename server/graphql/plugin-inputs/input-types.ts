/* Turns the JSON Schema of a plugin's config or selector into GraphQL input types. */
import { String as Strings } from "effect"
import { isPlainObject } from "../../../core/model/for-server.ts"
import type { Shape } from "../../../core/plugin/for-server.ts"
import { acceptedText, keyTexts, membersOf } from "./descriptions.ts"

export type Verb = "put" | "update"

/** How GraphQL takes a value of a plugin. */
export interface InputType {
  /** The type as SDL names it, such as `[String!]`. */
  readonly type: string
  /** What a field of this type must say, because the type does not. */
  readonly note?: string
  /** Converts a value to the plugin's JSON. */
  readonly read: (value: unknown, verb: Verb) => unknown
}

/** Adds a type to the schema, and returns its name. That is the wanted one, unless another type has it. */
export type Define = (keyword: "input" | "enum", wanted: string, text: string, members: ReadonlyArray<string>) => string

/** Whether GraphQL allows a name. graphql-js would find an inherited one, such as `constructor`, in every variable. */
export const isName = (name: string): boolean => /^(?!__)[A-Za-z_]\w*$/.test(name) && !(name in Object.prototype)

/** The field for a plugin or a kind of selector, such as `evm_rpc` for `evm-rpc`. */
export const fieldNameOf = (name: string): string => name.replaceAll("-", "_")

/** A field's part in the name of its type, such as `EvmRpc` for `evm_rpc`. */
export const typeNameOf = (field: string): string => field.split("_").map(Strings.capitalize).join("")

/** Sentences as a description in SDL. */
export const quoted = (...texts: ReadonlyArray<string | undefined>): string =>
  JSON.stringify(texts.filter(Boolean).join(" ").toWellFormed())

const asWritten = (type: string): InputType => ({ type, read: (value) => value })

const described = (type: string, shape: Shape): InputType => ({ ...asWritten(type), note: acceptedText(shape) })

const takesNull = (shape: Shape): boolean => membersOf(shape).some(({ type }) => type === "null" || type === undefined)

const fitsInt = ({ minimum = -Infinity, maximum = Infinity }: Shape): boolean =>
  minimum >= -(2 ** 31) && maximum < 2 ** 31

const isEnumValue = (value: unknown): value is string =>
  typeof value === "string" && isName(value) && !["true", "false", "null"].includes(value)

/** Whether values can be those of an enum. Code generators would give `op_return` and `OP_RETURN` one name. */
const fitEnum = (values: ReadonlyArray<unknown>): values is ReadonlyArray<string> =>
  values.length > 0 &&
  values.every(isEnumValue) &&
  new Set(values.map((value) => typeNameOf(value).toLowerCase())).size === values.length

const objectType = (define: Define, name: string, subject: string, shape: Shape): InputType => {
  const { properties = {}, required = [], additionalProperties } = shape
  const keys = Object.entries(properties)
  if (keys.length === 0 || additionalProperties !== false || !keys.every(([key]) => isName(key)))
    return described("JSON", shape)
  const types = new Map<string, InputType>()
  const fields = keys.map(([key, part]) => {
    const inner = inputTypeOf(define, name + typeNameOf(key), `\`${key}\` in ${subject}`, part)
    types.set(key, inner)
    return `${quoted(...keyTexts(part, required.includes(key)), inner.note)} ${key}: ${inner.type}`
  })
  const read: InputType["read"] = (value, verb) =>
    isPlainObject(value)
      ? Object.fromEntries(
          Object.entries(value)
            // In a put, null omits a field, as it does in our own inputs, unless it is a value for the plugin.
            .filter(([key, given]) => given !== null || verb === "update" || takesNull(properties[key]!))
            .map(([key, given]) => [key, types.get(key)!.read(given, verb)]),
        )
      : value
  return { type: define("input", `${name}Input`, `The keys of ${subject}.`, fields), read }
}

const listType = (define: Define, name: string, subject: string, shape: Shape): InputType => {
  const { items, prefixItems } = shape
  // Introspection follows only a few levels of lists in lists.
  const isFlat = items && prefixItems === undefined && membersOf(items).every(({ type }) => type !== "array")
  const item = isFlat && inputTypeOf(define, name, subject, items)
  if (!item || item.type === "JSON") return described("JSON", shape)
  return {
    type: `[${item.type}${takesNull(items) ? "" : "!"}]`,
    ...(item.note !== undefined && { note: acceptedText(shape) }),
    // An update replaces a list, so its items are complete.
    read: (value) => (Array.isArray(value) ? value.map((element) => item.read(element, "put")) : value),
  }
}

/** The enum for a choice of words that `false` turns off, or undefined for other members. No enum can have the value `false`. */
const switchType = (define: Define, name: string, subject: string, members: ReadonlyArray<Shape>) => {
  const values = members.flatMap((member): ReadonlyArray<unknown> => member.enum ?? [null])
  const words = values.map((value) => (value === false ? "off" : value))
  if (!values.includes(false) || values.length < 2 || !fitEnum(words)) return undefined
  const type = define("enum", name, `The values of ${subject}.`, words)
  return { type, note: "`off` is stored as `false`.", read: (value) => value !== "off" && value } satisfies InputType
}

/**
 * The input type for a shape. It is `JSON` wherever GraphQL would refuse a value that the plugin accepts.
 *
 * @param name the start of the names of the types that it defines
 * @param subject what their descriptions call the value
 */
export const inputTypeOf = (define: Define, name: string, subject: string, shape: Shape): InputType => {
  const members = membersOf(shape).filter(({ type }) => type !== "null")
  const [only, ...others] = members
  if (only === undefined || others.length > 0)
    return switchType(define, name, subject, members) ?? described("JSON", shape)
  const { type, enum: values } = only
  if (type === "object") return objectType(define, name, subject, only)
  if (type === "array") return listType(define, name, subject, only)
  if (type === "boolean") return asWritten("Boolean")
  if (type === "string") {
    if (values === undefined) return asWritten("String")
    if (!fitEnum(values)) return described("String", shape)
    return asWritten(define("enum", name, `The values of ${subject}.`, values))
  }
  // GraphQL's errors show a short number that they refuse, which may be a secret.
  if (shape["writeOnly"] === true || values !== undefined) return described("JSON", shape)
  if (type === "number") return asWritten("Float")
  return type === "integer" && fitsInt(only) ? asWritten("Int") : described("JSON", shape)
}
