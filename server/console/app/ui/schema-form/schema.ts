/*
 * Decides how a form shows a value, given its JSON Schema. A schema may allow several types, but a control edits only
 * one, so the schema is reduced to a few shapes: a scalar, lines of scalars, a list, a map, an object, or raw JSON.
 *
 * 1. `shapesOf` splits a union into its members, drops null, and joins all scalars into one shape.
 * 2. `shapeIndexOf` picks the shape for an existing value, among those that can show it without losing a part.
 *
 * For example, a schema that allows a string or a list of strings has only 1 shape, lines, so the user need not choose.
 * A schema that allows a number or an object has 2. The value 5 gets the first, and `[5]` fits neither.
 */
/** The part of JSON Schema that forms use. */
export interface JsonSchema {
  readonly type?: string | ReadonlyArray<string>
  readonly title?: string
  readonly description?: string
  readonly default?: unknown
  readonly writeOnly?: boolean
  readonly enum?: ReadonlyArray<unknown>
  /** A description for each value of `enum`. */
  readonly enumDescriptions?: ReadonlyArray<string>
  readonly anyOf?: ReadonlyArray<JsonSchema>
  readonly maximum?: number
  readonly items?: JsonSchema | false
  readonly prefixItems?: ReadonlyArray<JsonSchema>
  readonly properties?: Readonly<Record<string, JsonSchema>>
  readonly propertyNames?: JsonSchema
  readonly required?: ReadonlyArray<string>
  readonly additionalProperties?: JsonSchema | false
}

export type JsonObject = Readonly<Record<string, unknown>>

export const isObject = (value: unknown): value is JsonObject =>
  typeof value === "object" && value !== null && !Array.isArray(value)

/** What the API shows in place of a stored secret, and takes back for it. */
export const isMask = (value: unknown): value is string =>
  typeof value === "string" && /^(?:[a-z][a-z\d+.-]*:\/\/[^/?#@]+\/)?\*\*\*$/i.test(value)

/** The members of a union, each with one type. A form leaves a key out where null could stand. */
const membersOf = (schema: JsonSchema): ReadonlyArray<JsonSchema> => {
  if (schema.anyOf !== undefined) return schema.anyOf.flatMap(membersOf)
  const types = typeof schema.type === "object" ? schema.type : [schema.type]
  return types.filter((type) => type !== "null").map((type) => ({ ...schema, type }))
}

const isScalar = (member: JsonSchema): boolean =>
  member.enum !== undefined || ["string", "number", "integer", "boolean"].includes(member.type as string)

/** All values that these members allow, if they can be listed. */
export const choicesOf = (members: ReadonlyArray<JsonSchema>): ReadonlyArray<unknown> | undefined =>
  members.every((member) => member.enum !== undefined || member.type === "boolean") ? namedValues(members) : undefined

export const namedValues = (members: ReadonlyArray<JsonSchema>): ReadonlyArray<unknown> =>
  members.flatMap((member) => member.enum ?? (member.type === "boolean" ? [true, false] : []))

/** The required keys that can have only one value. They tell the members of a union apart. */
export const constantsOf = ({ properties = {}, required = [] }: JsonSchema): JsonObject =>
  Object.fromEntries(
    required.flatMap((key) => (properties[key]?.enum?.length === 1 ? [[key, properties[key].enum[0]]] : [])),
  )

const WORDS: Readonly<Record<string, string>> = {
  args: "arguments",
  url: "URL",
  urls: "URLs",
  api: "API",
  abi: "ABI",
  ca: "CA",
  cert: "certificate",
  sasl: "SASL",
  tls: "TLS",
  ws: "WebSocket",
}

/** Words a key as a label, such as `ws_url` as `WebSocket URL`, and `windowMs` as `Window (ms)`. */
export const labelOf = (key: string): string =>
  key
    .split(/[_\s-]+|(?<=[a-z])(?=[A-Z])/)
    .map((word) => word.toLowerCase())
    .map((word) => (Object.hasOwn(WORDS, word) ? WORDS[word] : word))
    .join(" ")
    .replace(/ ms$/, " (ms)")
    .replace(/^./, (first) => first.toUpperCase())

/** A key's description with labels in place of the other keys that it names, because a form shows their labels. */
export const describedByLabels = (key: string, properties: Readonly<Record<string, JsonSchema>>): JsonSchema => {
  const schema = properties[key]!
  const description = schema.description?.replaceAll(/\b[a-z]+(?:_[a-z]+)+\b|(?<=this or )[a-z]+\b/g, (word) =>
    Object.hasOwn(properties, word) ? `“${properties[word]!.title ?? labelOf(word)}”` : word,
  )
  return { ...schema, description }
}

/** One way to write a value, which has one kind of control. */
export type Shape = { readonly label: string } & (
  | { readonly kind: "scalar"; readonly members: ReadonlyArray<JsonSchema> }
  /** A list of scalars. With `isSingleBare`, one alone needs no list. */
  | { readonly kind: "lines"; readonly members: ReadonlyArray<JsonSchema>; readonly isSingleBare: boolean }
  | { readonly kind: "list" | "map"; readonly item: JsonSchema; readonly nameLabel?: string }
  | { readonly kind: "object"; readonly schema: JsonSchema }
  | { readonly kind: "json" }
)

const JSON_SHAPE: Shape = { kind: "json", label: "JSON" }

const isAnything = (schema: JsonSchema): boolean =>
  schema.type === undefined && schema.anyOf === undefined && schema.enum === undefined

/** An object of which the schema says nothing, such as an entry of an ABI. */
const isOpaque = ({ type, properties = {}, additionalProperties }: JsonSchema): boolean =>
  type === "object" && Object.keys(properties).length === 0 && isAnything(additionalProperties || {})

const ANY_SCALAR: JsonSchema = { type: ["string", "number", "boolean"] }

const shapeOfMember = (member: JsonSchema, isSecret: boolean): Shape => {
  if (member.type === "array" && member.prefixItems === undefined && member.items) {
    const members = membersOf(isAnything(member.items) ? ANY_SCALAR : member.items).filter((one) => !isOpaque(one))
    if (members.length === 0) return JSON_SHAPE
    return members.every(isScalar) && !isSecret && member.items.writeOnly !== true
      ? { kind: "lines", label: "Values", members, isSingleBare: false }
      : { kind: "list", label: "Several", item: member.items }
  }
  if (member.type !== "object" || isOpaque(member)) return JSON_SHAPE
  const keys = Object.keys(member.properties ?? {})
  if (keys.length === 0)
    return {
      kind: "map",
      label: "By name",
      item: member.additionalProperties || {},
      nameLabel: member.propertyNames?.title ?? "Name",
    }
  const name = Object.values(constantsOf(member))[0] ?? (member.required?.length === 1 ? member.required[0] : undefined)
  const label = name === undefined ? labelOf(keys.length > 2 ? "settings" : keys.join(", ")) : labelOf(String(name))
  return { kind: "object", label: member.title ?? label, schema: member }
}

export const shapesOf = (schema: JsonSchema): ReadonlyArray<Shape> => {
  const members = isAnything(schema) ? [...membersOf(ANY_SCALAR), {}] : membersOf(schema)
  const scalars = members.filter(isScalar)
  const shapes = members.filter((one) => !isScalar(one)).map((one) => shapeOfMember(one, schema.writeOnly === true))
  const others = [...new Set(shapes)].toSorted((a, b) => Number(a.kind === "json") - Number(b.kind === "json"))
  if (scalars.length === 0) return others.length === 0 ? [JSON_SHAPE] : others
  const lines = others.find((shape) => shape.kind === "lines")
  const types = (all: ReadonlyArray<JsonSchema>) => all.map(({ type }) => type).join()
  if (lines !== undefined && types(lines.members) === types(scalars))
    return [{ ...lines, isSingleBare: true }, ...others.filter((shape) => shape !== lines)]
  const choices = choicesOf(scalars)
  return [
    { kind: "scalar", label: choices?.length === 1 ? choiceLabel(choices[0]) : "Value", members: scalars },
    ...others,
  ]
}

export const choiceLabel = (value: unknown): string =>
  typeof value === "boolean" ? (value ? "Yes" : "No") : String(value)

const isLine = (value: unknown): boolean => typeof value !== "object" && !String(value).includes("\n")

/** Whether the control of a shape can show a value without losing a part of it. */
export const fits = (shape: Shape, value: unknown): boolean => {
  switch (shape.kind) {
    case "scalar":
      return typeof value !== "object"
    case "lines":
      return Array.isArray(value) ? value.every(isLine) : shape.isSingleBare && isLine(value)
    case "list":
      return Array.isArray(value)
    case "map":
      return isObject(value)
    case "object":
      return isObject(value) && Object.entries(constantsOf(shape.schema)).every(([key, one]) => value[key] === one)
    case "json":
      return true
  }
}

/** The index of the shape that shows a value best, or -1. */
export const shapeIndexOf = (shapes: ReadonlyArray<Shape>, value: unknown): number => {
  const knowsKeys = (shape: Shape) =>
    shape.kind !== "object" || Object.keys(value as JsonObject).every((key) => key in shape.schema.properties!)
  const exact = shapes.findIndex((shape) => fits(shape, value) && knowsKeys(shape))
  return exact >= 0 ? exact : shapes.findIndex((shape) => fits(shape, value))
}
