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
    }
    presets {
      module
    }
  }
`)

export type Sources = ResultOf<typeof SOURCES>

export const moduleOf = ({ networks }: Sources, network: string): string | undefined =>
  networks.find(({ id }) => id === network)?.module

export const selectorSchemaOf = (sources: Sources, network: string): JsonSchema | null => {
  const module = moduleOf(sources, network)
  return sources.plugins.find(({ kind, name }) => kind === "source" && name === module)?.selectorSchema ?? null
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
