/*
 * Finds the lines and columns of errors. graphql-js would keep all tokens of an operation for that, even its comments,
 * which can take 40 times the size of its text for as long as a subscription is open.
 */
import { mapAsyncIterator } from "@whatwg-node/promise-helpers"
import {
  type ASTNode,
  type DocumentNode,
  type ExecutionResult,
  type GraphQLError,
  type SourceLocation,
  visit,
} from "graphql"
import { isAsyncIterable, type Plugin } from "graphql-yoga"

/** A node holds its location itself, because graphql-js reports a wrong list or object on a copy of its node. */
const LOCATION = Symbol("location")

type LocatedNode = ASTNode & { [LOCATION]?: SourceLocation }

/** Where a node begins. Each node has an object of its own, which only its copies share. */
export const locationOf = (node: LocatedNode): SourceLocation | undefined => node[LOCATION]

/** Takes the locations out of a newly parsed document, so that its errors have none until `withLocations`. */
export const setLocationsAside = (document: DocumentNode): DocumentNode =>
  visit(document, {
    enter: (node: LocatedNode) => {
      if (node.loc === undefined) return
      const { line, column } = node.loc.startToken
      // A document begins before its first token, at line 0.
      node[LOCATION] = { line: line || 1, column: column || 1 }
      // Deleting the property would double the node's size.
      Reflect.set(node, "loc", undefined)
    },
  })

/** Gives an error the locations of its nodes, on its way to the client. */
export const withLocations = (error: GraphQLError): GraphQLError => {
  const locations = (error.nodes ?? []).flatMap((node) => locationOf(node) ?? [])
  return locations.length === 0 ? error : Object.assign(error, { locations })
}

const stringify = (result: ExecutionResult): string =>
  JSON.stringify({ ...result, errors: result.errors?.map(withLocations) })

const locating = <Result extends ExecutionResult>(result: Result): Result =>
  result.errors === undefined ? result : { ...result, stringify }

/** Adds the locations while a result is written, because Yoga makes each error anew from its nodes just before. */
export const locationsOverHttp: Plugin = {
  onResultProcess: ({ result, setResult }) => {
    if (isAsyncIterable(result)) setResult(mapAsyncIterator(result, locating))
    else setResult(Array.isArray(result) ? result.map(locating) : locating(result))
  },
}
