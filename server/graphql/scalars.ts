import { GraphQLError, Kind, type ValueNode } from "graphql"
import { type Json, normaliseTime, parseTime } from "../../core/model/for-server.ts"
import { builder } from "./builder.ts"

const INTEGER = /^[+-]?\d+$/
/**
 * The most digits of a `BigInt`. No integer of a chain has that many, and parsing time grows with the square of the
 * length.
 */
const MAX_DIGITS = 200

const shown = (value: unknown): string => JSON.stringify(value)?.slice(0, 80) ?? String(value)

const toBigInt = (value: unknown, node?: ValueNode): bigint => {
  if (typeof value === "number" && Number.isSafeInteger(value)) return BigInt(value)
  if (typeof value === "bigint") return value
  if (typeof value === "string" && value.length <= MAX_DIGITS && INTEGER.test(value)) return BigInt(value)
  throw new GraphQLError(
    typeof value === "number" && Number.isInteger(value)
      ? "BigInt: this number has lost digits as JSON; send integers above 2^53 as a string"
      : `BigInt: expected a decimal integer, as a string or a number, and got ${shown(value)}`,
    node === undefined ? {} : { nodes: node },
  )
}

builder.scalarType("BigInt", {
  description: "An integer of any size: a decimal string in results, a string or an integer as input.",
  serialize: (value) => toBigInt(value).toString(),
  parseValue: (value) => toBigInt(value),
  parseLiteral: (node) => toBigInt(node.kind === Kind.INT || node.kind === Kind.STRING ? node.value : null, node),
})

/** Reads a JSON literal. An unset variable is null, and missing-variables.ts tells the two apart. */
const literal = (node: ValueNode, variables: Readonly<Record<string, unknown>> | null | undefined): Json => {
  switch (node.kind) {
    case Kind.NULL:
      return null
    case Kind.STRING:
    case Kind.BOOLEAN:
    case Kind.ENUM:
      return node.value
    case Kind.INT:
      if (!Number.isSafeInteger(Number(node.value))) {
        throw new GraphQLError("JSON: this number would lose digits; write it as a string", {
          nodes: node,
        })
      }
      return Number(node.value)
    case Kind.FLOAT:
      return Number(node.value)
    case Kind.LIST:
      return node.values.map((item) => literal(item, variables))
    case Kind.OBJECT:
      return Object.fromEntries(node.fields.map(({ name, value }) => [name.value, literal(value, variables)]))
    case Kind.VARIABLE:
      return (variables?.[node.name.value] ?? null) as Json
  }
}

builder.scalarType("JSON", {
  description:
    "Any JSON value. If a key is no GraphQL name, such as `X-Api-Key` or an address, pass the value as a variable. " +
    "Write integers of 2^53 or more as strings.",
  serialize: (value) => value,
  parseValue: (value) => value as Json,
  parseLiteral: (node, variables) => literal(node, variables),
})

const toDate = (value: unknown, node?: ValueNode): Date => {
  const date = typeof value === "string" ? parseTime(normaliseTime(value)) : null
  if (date !== null) return date
  throw new GraphQLError("expected a time with its offset, such as 2026-01-31T12:00:00Z", { nodes: node ?? null })
}

builder.scalarType("DateTime", {
  description: "An RFC 3339 timestamp in UTC, with milliseconds: 2026-01-31T12:00:00.000Z. Inputs may have any offset.",
  serialize: (milliseconds) => new Date(milliseconds).toISOString(),
  parseValue: (value) => toDate(value),
  parseLiteral: (node) => toDate(node.kind === Kind.STRING ? node.value : null, node),
})
