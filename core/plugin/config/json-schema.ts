/*
 * Converts an Effect schema to the JSON Schema of what a user writes, so that editors and forms can check and describe
 * it. Effect's own conversion accepts null for a missing key, and loses defaults and some descriptions.
 *
 * So this file walks objects, lists and unions itself, and asks Effect only for single values and their checks. It
 * takes the encoded side of each schema, adds titles, descriptions and defaults, and marks secrets as `writeOnly`. The
 * result has no references: where a recursive schema meets itself again, it accepts anything.
 *
 * For example, a key `timeout` that decodes to 5000 when it is left out gets `default: 5000`, and is not `required`. A
 * secret `token` does not show its default, because the plugin may have taken that from its environment.
 */
import { Option, Predicate, Result, Schema, SchemaAST } from "effect"
import type { Json, JsonObject } from "../../model/fields.ts"
import { sensitiveBelow } from "../secrets/mask.ts"
import { holdsRedacted, isRedacted } from "../secrets/redacted.ts"

type AST = SchemaAST.AST

/** A JSON Schema, with types for the keywords that we read. */
export interface Shape {
  readonly [keyword: string]: unknown
  readonly type?: string | ReadonlyArray<string>
  readonly enum?: ReadonlyArray<unknown>
  readonly anyOf?: ReadonlyArray<Shape>
  readonly minimum?: number
  readonly maximum?: number
  readonly description?: string
  readonly properties?: Readonly<Record<string, Shape>>
  readonly additionalProperties?: Shape | false
  readonly prefixItems?: ReadonlyArray<Shape>
  readonly items?: Shape | false
  readonly required?: ReadonlyArray<string>
}

/** The keywords of a list or an object that do not describe its members. */
const OWN_KEYWORDS = ["minItems", "maxItems", "uniqueItems", "minProperties", "maxProperties"]

const ANNOTATIONS = ["title", "description", "default", "examples", "deprecated"]

const pick = (from: object | undefined, keys: ReadonlyArray<string>): JsonObject =>
  Object.fromEntries(Object.entries(from ?? {}).filter(([key, value]) => keys.includes(key) && value !== undefined))

const hasDefault = (ast: AST): boolean =>
  ast.encoding !== undefined && SchemaAST.isOptional(ast.encoding.at(-1)!.to) && !SchemaAST.isOptional(ast)

/**
 * The schema of what a user writes for a value. The encoding of a default is passed over, because it changes nothing
 * about that, and lacks the inner annotations.
 */
const inputOf = (ast: AST): AST => {
  if (ast.encoding === undefined) return ast
  const hasMembers = ast._tag === "Objects" || ast._tag === "Arrays" || ast._tag === "Union"
  return hasMembers && ast.encoding.length === 1 && hasDefault(ast) ? ast : inputOf(ast.encoding.at(-1)!.to)
}

/** Converts a schema to JSON Schema with Effect's own conversion, which knows the checks. */
const converted = (ast: AST): JsonObject => {
  const { schema, definitions } = Schema.toJsonSchemaDocument(Schema.make<Schema.Top>(ast))
  const { $ref } = schema
  const { allOf = [], ...own } = typeof $ref === "string" ? definitions[$ref.split("/").at(-1)!]! : schema
  return Object.assign(own, ...(allOf as ReadonlyArray<object>))
}

/**
 * The `pattern` of a schema whose regular expression has no flags. Effect converts only those with the flag `u`, which
 * validators use, but most others are valid with it.
 */
const patternOf = (ast: AST): JsonObject => {
  for (const { annotations } of ast.checks ?? []) {
    const { id, payload } = (annotations?.["representation"] ?? {}) as {
      id?: string
      payload?: Pick<RegExp, "source" | "flags">
    }
    if (id !== "effect/schema/isPattern" || payload?.flags !== "") continue
    if (Result.isSuccess(Result.try(() => new RegExp(payload.source, "u")))) return { pattern: payload.source }
  }
  return {}
}

/** The value that a key gets if it is left out, as one would write it. */
const defaultOf = (property: SchemaAST.PropertySignature): JsonObject => {
  if (!hasDefault(property.type)) return {}
  const alone = Schema.make<Schema.Codec<unknown, JsonObject>>(new SchemaAST.Objects([property], []))
  const written = Option.flatMap(Schema.decodeUnknownOption(alone)({}), Schema.encodeUnknownOption(alone))
  const value = Option.getOrUndefined(written)?.[property.name as string]
  return value === undefined ? {} : { default: value }
}

const anyOf = (members: ReadonlyArray<JsonObject>): JsonObject => {
  const all = members.flatMap((one): ReadonlyArray<JsonObject> =>
    Object.keys(one).join() === "anyOf" ? (one["anyOf"] as Array<JsonObject>) : [one],
  )
  const [first, ...others] = all
  if (first === undefined) return { not: {} }
  if (others.length === 0) return first
  if (all.every((one) => "enum" in one && one["type"] === first["type"] && !("description" in one))) {
    return { ...first, enum: all.flatMap((one) => one["enum"] as Array<Json>) }
  }
  const isNullable = others.length === 1 && others[0]!["type"] === "null" && typeof first["type"] === "string"
  return isNullable && !("enum" in first) ? { ...first, type: [first["type"]!, "null"] } : { anyOf: all }
}

interface Place {
  /** The rest of each `sensitive` pattern that leads here. */
  readonly sensitive: ReadonlyArray<ReadonlyArray<string>>
  /** The recursive schemas around this one. */
  readonly open: ReadonlyArray<AST>
}

const at = (place: Place, key: string): Place => ({ ...place, sensitive: sensitiveBelow(place.sensitive, key) })

const isEmpty = (value: Json): boolean => Predicate.isObjectOrArray(value) && Object.keys(value).length === 0

const holdsSecret = (schema: unknown): boolean =>
  Predicate.isObjectOrArray(schema) &&
  Object.entries(schema).some(([key, inner]) => (key === "writeOnly" && inner === true) || holdsSecret(inner))

const objectOf = ({ propertySignatures, indexSignatures }: SchemaAST.Objects, place: Place): JsonObject => {
  const properties = propertySignatures.map((property) => {
    const { name, type } = property
    if (typeof name !== "string") throw new TypeError("a key of JSON is a string")
    const { default: value, ...schema }: JsonObject = { ...defaultOf(property), ...convert(type, at(place, name)) }
    // A plugin may take the default of a secret from its environment.
    const isShown = value !== undefined && (isEmpty(value) || !(holdsSecret(schema) || holdsRedacted(type)))
    return [name, isShown ? { ...schema, default: value } : schema] as const
  })
  const required = propertySignatures.filter(({ type }) => !SchemaAST.isOptional(SchemaAST.toEncoded(type)))
  const values = indexSignatures.map(({ type }) => convert(type, at(place, "*")))
  return {
    type: "object",
    properties: Object.fromEntries(properties),
    required: required.map(({ name }) => name as string),
    additionalProperties: values.length > 0 && anyOf(values),
  }
}

const arrayOf = ({ elements, rest }: SchemaAST.Arrays, place: Place): JsonObject => {
  const items = rest.length > 0 && anyOf(rest.map((one) => convert(one, at(place, "*"))))
  const isUniform = elements.every((one) => one === rest[0])
  return {
    type: "array",
    ...(!isUniform && { prefixItems: elements.map((one, i) => convert(one, at(place, `${i}`))) }),
    items,
  }
}

const shapeOf = (ast: AST, place: Place): JsonObject => {
  switch (ast._tag) {
    case "Objects":
      return { ...objectOf(ast, place), ...(ast.checks && pick(converted(ast), OWN_KEYWORDS)) }
    case "Arrays":
      return { ...arrayOf(ast, place), ...pick(converted(ast), OWN_KEYWORDS) }
    case "Union":
      return anyOf(ast.types.filter(({ _tag }) => _tag !== "Undefined").map((one) => convert(one, place, false)))
    case "Suspend":
      return place.open.includes(ast) ? {} : convert(ast.thunk(), { ...place, open: [...place.open, ast] })
    case "Number": {
      // Effect also offers strings such as "NaN".
      const { anyOf: _, ...number } = converted(ast)
      return { type: "number", ...number }
    }
    default:
      // The annotation says what a declaration or a later step of decoding accepts, which no conversion can see.
      return { ...patternOf(ast), ...converted(ast), ...(ast.annotations?.["jsonSchema"] as JsonObject | undefined) }
  }
}

const convert = (ast: AST, place: Place, isWhole = true): JsonObject => {
  const isSecret = isRedacted(ast) || (isWhole && place.sensitive.some((rest) => rest.every((key) => key === "*")))
  return {
    ...shapeOf(inputOf(ast), place),
    ...pick(SchemaAST.resolve(ast), ["title", "description"]),
    ...pick(ast.context?.annotations, ANNOTATIONS),
    ...(isSecret && { writeOnly: true }),
  }
}

/**
 * The JSON Schema of what `decodeConfig` accepts, without references; null if there is none. Effect's own conversion
 * describes another codec, which takes null for `undefined`, and it loses defaults and the descriptions of transformed keys.
 */
export const jsonSchemaOf = (schema: Schema.Top, sensitive: ReadonlyArray<string> = []): JsonObject | null => {
  try {
    const root = convert(schema.ast, { sensitive: sensitive.map((pattern) => pattern.split(".")), open: [] })
    return JSON.parse(JSON.stringify({ $schema: "https://json-schema.org/draft/2020-12/schema", ...root }))
  } catch {
    return null
  }
}
