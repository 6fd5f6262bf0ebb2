import { graphql, type ResultOf } from "../../api/graphql.ts"

export const NetworkDefinition = graphql(`
  fragment NetworkDefinition on Network {
    id
    module
    revision
    seed
    config
    explorer
    names
    journalDepth
  }
`)

export type NetworkDefinition = ResultOf<typeof NetworkDefinition>
