/* Describes a plugin's key with what its GraphQL type cannot say. */
import { alternatives, type Shape } from "../../../core/plugin/for-server.ts"

/** The alternatives of a shape, each with at most one type. */
export const membersOf = (shape: Shape): ReadonlyArray<Shape> =>
  shape.anyOf?.flatMap(membersOf) ??
  (Array.isArray(shape.type) ? shape.type.map((type) => ({ ...shape, type })) : [shape])

const SCALARS: Readonly<Record<string, string>> = {
  string: "text",
  integer: "integer",
  number: "number",
  boolean: "boolean",
}

/** Sketches the values of a shape, as in `[text]` or `{ list: text }`. Below `depth` objects, it names only the keys. */
const sketchesOf = (shape: Shape, depth: number): ReadonlyArray<string> => {
  const sketches = membersOf(shape).flatMap(({ type, enum: values, items, properties = {}, additionalProperties }) => {
    if (type === "null") return []
    if (values !== undefined) return values.map((value) => JSON.stringify(value))
    if (type === "array") return `[${sketchOf(items || {}, depth)}]`
    if (type !== "object") return SCALARS[String(type)] ?? "any value"
    const entries = Object.entries({ ...properties, ...(additionalProperties && { NAME: additionalProperties }) })
    const keys = entries.map(([key, part]) => (depth === 0 ? key : `${key}: ${sketchOf(part, depth - 1)}`))
    return keys.length === 0 ? "{}" : `{ ${keys.join(", ")} }`
  })
  return [...new Set(sketches)]
}

const sketchOf = (shape: Shape, depth: number): string => sketchesOf(shape, depth).join(" | ")

/** Says what a field takes, for one whose type is only `JSON` or `String`. */
export const acceptedText = (shape: Shape): string => {
  const accepted = `It takes ${alternatives(sketchesOf(shape, 1).map((sketch) => `\`${sketch}\``))}.`
  // Such names, as those of headers, often have a hyphen, which GraphQL allows in no literal key.
  const isMapOfTexts = membersOf(shape).some(({ additionalProperties: values }) => values && values.type === "string")
  return isMapOfTexts ? `${accepted} Pass it as a variable if a name has a hyphen.` : accepted
}

/** The sentences about a key that hold whatever its type is. The input itself has no defaults, and requires nothing. */
export const keyTexts = (shape: Shape, isRequired: boolean): ReadonlyArray<string> => [
  isRequired ? "Required." : "",
  shape.description ?? "",
  "default" in shape ? `Default: \`${JSON.stringify(shape["default"])}\`.` : "",
]
