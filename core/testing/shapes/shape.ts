/* Describes which payloads a schema reads, as JSON. JSON Schema would not do, because it omits the checks of a `bigint`. */
import { Predicate, Schema, SchemaAST } from "effect"

/** A bound of a value or of its length, such as `minimum` with "0". */
export interface Limit {
  readonly name: string
  readonly value: string
}

export interface Shape {
  /** The kind of JSON, such as `String` or `Objects`. For a literal, it is the value in JSON. */
  readonly type: string
  readonly optional?: boolean
  readonly checks?: ReadonlyArray<string>
  readonly limits?: ReadonlyArray<Limit>
  /** The fields of an object or the positions of a tuple. `[]` stands for a list's items, and `[key]` and `[value]` for a record's. */
  readonly parts?: Readonly<Record<string, Shape>>
  readonly anyOf?: ReadonlyArray<Shape>
  /** What the JSON is then decoded to, if that is something else. */
  readonly decoded?: Shape
}

const Inner = Schema.suspend((): Schema.Codec<Shape> => Shape)

export const Shape: Schema.Codec<Shape> = Schema.Struct({
  type: Schema.String,
  optional: Schema.optionalKey(Schema.Boolean),
  checks: Schema.optionalKey(Schema.Array(Schema.String)),
  limits: Schema.optionalKey(Schema.Array(Schema.Struct({ name: Schema.String, value: Schema.String }))),
  parts: Schema.optionalKey(Schema.Record(Schema.String, Inner)),
  anyOf: Schema.optionalKey(Schema.Array(Inner)),
  decoded: Schema.optionalKey(Inner),
})

/** How Effect identifies one of its own checks or types, such as `isGreaterThan` with `{ exclusiveMinimum: 0 }`. */
const representationOf = ({ annotations }: SchemaAST.AST | SchemaAST.Check<unknown>) => {
  const found: unknown = annotations?.["representation"]
  return Predicate.isObject(found)
    ? { name: String(found["id"]).split("/").at(-1)!, payload: found["payload"] }
    : undefined
}

const isLimit = ({ name, value }: Limit): boolean =>
  /^(exclusive)?(min|max)/i.test(name) && Number.isFinite(Number(value))

const rulesOf = (check: SchemaAST.Check<unknown>): ReadonlyArray<string | Limit> => {
  if (check._tag === "FilterGroup") return check.checks.flatMap(rulesOf)
  const known = representationOf(check)
  if (known === undefined) return [String(check.annotations?.expected ?? "a check of your own")]
  // Every number in JSON is finite.
  if (known.name === "isFinite") return []
  if (!Predicate.isObject(known.payload)) return [known.name]
  const limits = Object.entries(known.payload).map(([name, value]) => ({ name, value: String(value) }))
  return limits.length > 0 && limits.every(isLimit) ? limits : [`${known.name} ${JSON.stringify(known.payload)}`]
}

const literalOf = (value: unknown): Shape => ({ type: typeof value === "bigint" ? `${value}n` : JSON.stringify(value) })

/** How many nested `Schema.suspend` are followed. One that builds its schema anew would never be met again. */
const MAX_SUSPENDS = 6

const structureOf = (ast: SchemaAST.AST, suspends: ReadonlyArray<SchemaAST.AST>): Shape => {
  const inner = (one: SchemaAST.AST) => describe(one, suspends)
  const withParts = (parts: ReadonlyArray<readonly [string, SchemaAST.AST]>): Shape => ({
    type: ast._tag,
    parts: Object.fromEntries(parts.map(([name, part]) => [name, inner(part)])),
  })
  switch (ast._tag) {
    case "Literal":
      return literalOf(ast.literal)
    case "Enum":
      return { type: "Union", anyOf: ast.enums.map(([, value]) => literalOf(value)) }
    case "Union":
      return { type: "Union", anyOf: ast.types.map(inner) }
    case "TemplateLiteral":
      return { type: "String", checks: [`the template ${JSON.stringify(ast.parts.map(inner))}`] }
    case "Arrays":
      return withParts([
        ...ast.elements.map((one, i) => [`${i}`, one] as const),
        ...ast.rest.map((one, i) => [`[${i || ""}]`, one] as const),
      ])
    case "Objects":
      return withParts([
        ...ast.propertySignatures.map(({ name, type }) => [String(name), type] as const),
        ...ast.indexSignatures.flatMap(({ parameter, type }, i) => [
          [`[key${i || ""}]`, parameter] as const,
          [`[value${i || ""}]`, type] as const,
        ]),
      ])
    case "Suspend":
      if (suspends.includes(ast) || suspends.length === MAX_SUSPENDS) return { type: "Recursive" }
      return describe(ast.thunk(), [...suspends, ast])
    case "Declaration":
      // A class asks for nothing beyond its fields, which its JSON describes.
      return { type: representationOf(ast)?.name ?? "Unknown" }
    default:
      return { type: ast._tag }
  }
}

const withRules = (shape: Shape, ast: SchemaAST.AST): Shape => {
  const rules = [...(shape.checks ?? []), ...(shape.limits ?? []), ...(ast.checks ?? []).flatMap(rulesOf)]
  const checks = rules.filter((rule) => typeof rule === "string")
  const limits = rules.filter((rule) => typeof rule !== "string")
  return { ...shape, ...(checks.length > 0 && { checks }), ...(limits.length > 0 && { limits }) }
}

const thenDecoded = (shape: Shape, decoded: Shape): Shape => ({
  ...shape,
  decoded: shape.decoded ? thenDecoded(shape.decoded, decoded) : decoded,
})

/** The shape of one node of a schema. `suspends` are the nodes of `Schema.suspend` that enclose it. */
const describe = (ast: SchemaAST.AST, suspends: ReadonlyArray<SchemaAST.AST>): Shape => {
  const own = { ...withRules(structureOf(ast, suspends), ast), ...(SchemaAST.isOptional(ast) && { optional: true }) }
  return (ast.encoding ?? []).reduce<Shape>((decoded, { to }) => thenDecoded(describe(to, suspends), decoded), own)
}

/** The shape of the JSON in which a schema's values are stored. */
export const shapeOf = (schema: Schema.Codec<unknown, unknown>): Shape => describe(Schema.toCodecJson(schema).ast, [])
