import { graphql, type ResultOf } from "../../api/graphql.ts"
import { constantsOf, type JsonSchema } from "../../ui/schema-form/schema.ts"
import type { Selector } from "./draft.ts"

export const SOURCES = graphql(`
  query MonitorSources {
    networks {
      id
      module
    }
    plugins {
      kind
      name
      selectorSchema
      extends
      signature
    }
    presets {
      module
    }
  }
`)

export type Sources = ResultOf<typeof SOURCES>

export const moduleOf = ({ networks }: Sources, network: string): string | undefined =>
  networks.find(({ id }) => id === network)?.module

/** Makes each key `plugin` of a schema a choice among these extensions. */
const offering = (schema: JsonSchema, extensions: Sources["plugins"]): JsonSchema => {
  const signatures = new Map(extensions.map(({ name, signature }) => [name, signature ?? name]))
  return JSON.parse(JSON.stringify(schema), (key, value) =>
    key === "plugin" && value?.type === "string"
      ? { ...value, enum: [...signatures.keys()], enumDescriptions: [...signatures.values()] }
      : value,
  )
}

export const selectorSchemaOf = (sources: Sources, network: string): JsonSchema | null => {
  const module = moduleOf(sources, network)
  const schema = sources.plugins.find(({ kind, name }) => kind === "source" && name === module)?.selectorSchema ?? null
  const extensions = sources.plugins.filter((plugin) => plugin.extends === module)
  return schema === null || extensions.length === 0 ? schema : offering(schema, extensions)
}

/** The schema of each kind of selector. Empty unless the key `kind` tells them apart. */
export const kindsOf = (schema: JsonSchema | null): ReadonlyMap<string, JsonSchema> => {
  const members = schema?.anyOf ?? []
  const kinds = new Map(members.map((member) => [constantsOf(member)["kind"] as string, member]))
  return kinds.size === members.length && kinds.keys().every((kind) => typeof kind === "string") ? kinds : new Map()
}

export const blankSelector = (schema: JsonSchema | null, address?: string): Selector => {
  const [kind, member] = kindsOf(schema).entries().next().value ?? []
  return { ...(kind && { kind }), ...(address && member?.properties?.["address"] && { address }) }
}
