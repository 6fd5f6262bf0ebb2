import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"

const PLUGINS = graphql(`
  query PluginForms {
    plugins {
      name
      kind
      source
      error
      destination
      recognisesNodes
      configSchema
    }
  }
`)

export type Plugin = ResultOf<typeof PLUGINS>["plugins"][number]

/** The plugins, with what a form for their configs needs. */
export const usePlugins = () => useApi(PLUGINS, {}, { once: true })
