import type { initGraphQLTada, TadaDocumentNode } from "gql.tada"
import type { introspection } from "../../schema.d.ts"

export type { ResultOf } from "gql.tada"

export type Operation<Result, Variables> = TadaDocumentNode<Result, Variables>

/**
 * Types an operation from schema.graphql, by the declarations that `npm ci` and `npm run types` generate. At run time
 * the operation stays text, because the published package does not depend on gql.tada.
 */
export const operation = ((text: string) => text) as unknown as initGraphQLTada<{
  introspection: introspection
  scalars: { ID: string; BigInt: string; DateTime: string; JSON: unknown }
}>

export const textOf = <A, V>(typed: Operation<A, V>): string => typed as unknown as string
