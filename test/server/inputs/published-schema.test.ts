import { readFileSync } from "node:fs"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import {
  buildSchema,
  getNamedType,
  type GraphQLInputType,
  type GraphQLObjectType,
  isInputObjectType,
  isNonNullType,
  isObjectType,
  parse,
  validate,
} from "graphql"
import { DEFINED_KINDS } from "../../../core/definitions/catalog/stored-definitions.ts"
import { printedSchema } from "../../../server/graphql/print.ts"
import { EXAMPLES } from "../../../server/http/graphiql-examples.ts"

const text = readFileSync(new URL("../../../schema.graphql", import.meta.url), "utf8")
const schema = buildSchema(text)

/** The paths of the fields, at every depth, that are required or have a default. */
const notOptional = (input: GraphQLInputType): ReadonlyArray<string> => {
  const named = getNamedType(input)
  return Object.values(isInputObjectType(named) ? named.getFields() : {}).flatMap(({ name, type, defaultValue }) => [
    ...(isNonNullType(type) || defaultValue !== undefined ? [name] : []),
    ...notOptional(type).map((path) => `${name}.${path}`),
  ])
}

describe("schema.graphql", () => {
  it.live("is the schema of a server with the built-in plugins", () =>
    Effect.map(printedSchema, (printed) => assert.isTrue(printed === text, "run `npm run schema`")),
  )

  it("accepts GraphiQL's tabs", () => {
    for (const example of EXAMPLES) assert.deepStrictEqual(validate(schema, parse(example)), [], example)
  })

  it("describes every field of an input", () => {
    for (const type of Object.values(schema.getTypeMap()).filter(isInputObjectType))
      for (const { name, description } of Object.values(type.getFields())) assert.isOk(description, `${type}.${name}`)
  })

  it("has an update of each kind that requires only the id, and has no default", () => {
    const updates = Object.values(schema.getMutationType()!.getFields()).filter(({ name }) => name.startsWith("update"))
    assert.deepStrictEqual(
      updates.map(({ args }) => notOptional(args[0]!.type)),
      DEFINED_KINDS.map(() => ["id"]),
    )
  })

  it("has nodes wherever it has edges", () => {
    for (const type of Object.values(schema.getTypeMap()).filter(isObjectType)) {
      const { edges, nodes } = type.getFields()
      if (edges)
        assert.strictEqual(
          `${nodes?.type}`,
          `[${(getNamedType(edges.type) as GraphQLObjectType).getFields()["node"]!.type}]!`,
        )
    }
  })
})
