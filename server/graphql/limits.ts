import { EnvelopArmorPlugin } from "@escape.tech/graphql-armor"
import type { GraphQLError } from "graphql"

const onReject = [
  (_: unknown, error: GraphQLError): void => {
    error.extensions["code"] = "TOO_COMPLEX"
  },
]

/**
 * Limits the size of one operation. The deepest useful query has 6 levels, and the most expensive page (1,000 dead
 * letters with all fields) costs about 65,000. Introspection is not counted.
 */
export const limits = () =>
  EnvelopArmorPlugin({
    maxDepth: { n: 10, flattenFragments: true, onReject },
    maxAliases: { n: 30, onReject },
    maxDirectives: { n: 50, onReject },
    maxTokens: { n: 4000, onReject },
    costLimit: { maxCost: 150_000, flattenFragments: true, onReject },
    // The schema is public, so suggestions leak nothing.
    blockFieldSuggestion: { enabled: false },
  })
