import { join } from "node:path"
import { Schema } from "effect"

/**
 * Writes a JSON Schema much like a TypeScript type. `known` is what a release wrote from the same place on: optional
 * fields that it lacks are left out, because that release ignores them.
 */
const render = (schema: any, definitions: any, known: string | undefined): string => {
  let text = ""
  const add = (before: string, inner: unknown) => {
    text += before
    text += render(inner, definitions, known?.slice(text.length))
  }
  if (schema.$ref) add("", definitions[schema.$ref.split("/").at(-1)])
  else if (schema.anyOf) for (const inner of schema.anyOf) add(text && " | ", inner)
  else if (schema.enum) return schema.enum.map((value: unknown) => JSON.stringify(value)).join(" | ")
  else if (schema.type === "array") return `Array<${render(schema.items, definitions, known?.slice("Array<".length))}>`
  else if (schema.not) add("not ", schema.not)
  else if (!schema.properties) return schema.type ?? "any"
  else {
    for (const name of Object.keys(schema.properties).toSorted()) {
      const isRequired = schema.required?.includes(name)
      const label = `${text ? "," : "{"} ${name}${isRequired ? "" : "?"}: `
      if (isRequired || known === undefined || known.startsWith(label, text.length)) add(label, schema.properties[name])
    }
    return `${text || "{ "} }`
  }
  return text
}

/** A line for each message that the servers of the checkout at `root` exchange, as a release with the `known` lines sees it. */
export const clusterMessages = async (root: string, known: ReadonlyArray<string> = []): Promise<Array<string>> => {
  const load = (path: string): Promise<Record<string, any>> => import(join(root, "core", path))
  const linesOf = (name: string, parts: object) =>
    Object.entries(parts).flatMap(([part, value]) => {
      if (!Schema.isSchema(value)) return []
      const label = `${name} ${part}: `
      const { schema, definitions } = Schema.toJsonSchemaDocument(value)
      return label + render(schema, definitions, known.find((line) => line.startsWith(label))?.slice(label.length))
    })
  const messages = Object.values(await load("runtime/cluster/messages.ts"))
  const operations = Object.values(await load("services/forwarding/operations.ts"))
  const { Unreachable } = await load("runtime/cluster/error.ts")
  const { Conflict } = await load("definitions/error.ts")
  const { NotOwner, StorageError } = await load("storage/error.ts")
  return [
    ...messages.flatMap((one) => (typeof one === "string" ? [] : linesOf(one.topic, one))),
    ...operations.flatMap((one) => (Schema.isSchema(one) ? [] : linesOf(one.name, one))),
    ...linesOf("error", { Unreachable, Conflict, StorageError, NotOwner }),
  ].toSorted()
}
