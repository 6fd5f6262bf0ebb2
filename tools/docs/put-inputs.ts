/* An editor shows a key's comment but not its schema's description, so the types that it completes are generated. */
import { definitionShape } from "../../core/definitions/seeds/shapes.ts"
import { RESOURCE_KINDS } from "../../core/model/resource.ts"
import type { Shape } from "../../core/plugin/config/json-schema.ts"

export const PUT_INPUTS = "core/definitions/input/put-inputs.ts"

const HEAD = `/*
 * Written by \`npm run docs\` from the schemas in core/model. Do not edit it.
 * An editor completes keys only while the call fits the typed overload, so a half-written definition must fit: every
 * key is optional, and other keys and texts are allowed.
 */`

const block = (lines: ReadonlyArray<string>) => `{\n${lines.join("\n").replaceAll(/^/gm, "  ")}\n}`

const objectOf = ({ properties = {}, required = [] }: Shape): string => {
  const keys = Object.entries(properties).flatMap(([key, shape]) => {
    const byDefault = "default" in shape && `Default: \`${JSON.stringify(shape["default"])}\`.`
    const comment = [required.includes(key) && "Required.", shape.description, byDefault].filter(Boolean).join(" ")
    return [...(comment ? [`/** ${comment} */`] : []), `readonly ${key}?: ${typeOf(shape)} | undefined`]
  })
  return block([...keys, "readonly [key: string]: unknown"])
}

const alternativesOf = (shape: Shape): Array<string> => {
  if (shape.anyOf) {
    const tags = shape.anyOf.flatMap(({ properties }) => properties?.["type"]?.enum ?? [])
    const unfinished = tags.length > 1 ? [`{ readonly type?: ${typeOf({ enum: tags })} }`] : []
    return [...shape.anyOf.flatMap(alternativesOf), ...unfinished]
  }
  if (shape.enum) {
    const values = shape.enum.map((value) => JSON.stringify(value))
    // A single value tells the members of a union apart.
    return values.length === 1 ? values : [...values, "(string & {})"]
  }
  return [shape.type ?? "unknown"].flat().flatMap((type) => {
    if (type === "integer" || type === "number") return ["number", "bigint"]
    if (type === "array") return `ReadonlyArray<${shape.items ? typeOf(shape.items) : "unknown"}>`
    if (type === "object")
      return Object.keys(shape.properties ?? {}).length > 0 ? objectOf(shape) : "Record<string, unknown>"
    return type
  })
}

const typeOf = (shape: Shape): string => [...new Set(alternativesOf(shape))].join(" | ")

/** The text of `PUT_INPUTS`. */
export const putInputs = (): string => {
  const kinds = RESOURCE_KINDS.map((kind) => `readonly ${kind}: ${typeOf(definitionShape(kind))}`)
  return `${HEAD}\nexport interface PutInputs ${block(kinds)}\n`
}
