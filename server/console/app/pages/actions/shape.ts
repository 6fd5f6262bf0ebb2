import { isObject } from "../../ui/schema-form/schema.ts"

/** Writes a JSON Schema as people read it, as in `{ "id": string, "state"?: "paid" | "pending" }`. */
export const shapeOf = (schema: unknown): string => {
  if (!isObject(schema)) return "any"
  const { type, properties, required, items, prefixItems, pattern } = schema
  const values = "const" in schema ? [schema["const"]] : schema["enum"]
  if (Array.isArray(values)) return values.map((value) => JSON.stringify(value)).join(" | ")
  const choices = schema["anyOf"] ?? schema["oneOf"]
  if (Array.isArray(choices)) return choices.map(shapeOf).join(" | ")
  if (Array.isArray(prefixItems)) return `[${prefixItems.map(shapeOf).join(", ")}]`
  if (type === "array") return `[${shapeOf(items)}, …]`
  if (isObject(properties)) {
    const mark = (key: string) => (Array.isArray(required) && required.includes(key) ? "" : "?")
    const fields = Object.entries(properties).map(([key, one]) => `${JSON.stringify(key)}${mark(key)}: ${shapeOf(one)}`)
    return `{ ${fields.join(", ")} }`
  }
  return typeof pattern === "string" ? `string like /${pattern}/` : String(type ?? "any")
}
