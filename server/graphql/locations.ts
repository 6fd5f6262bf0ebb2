/*
 * Finds the lines and columns of errors. graphql-js searches the whole operation for those of each error, so a long
 * operation with many errors would take seconds. The lexer has counted them already.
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

const locationsByNode = new WeakMap<ASTNode, SourceLocation>()

/** Takes the locations out of a newly parsed document, so that its errors have none until `withLocations`. */
export const setLocationsAside = (document: DocumentNode): DocumentNode =>
  visit(document, {
    enter: (node) => {
      if (node.loc === undefined) return
      const { line, column } = node.loc.startToken
      // A document begins before its first token, at line 0.
      locationsByNode.set(node, { line: line || 1, column: column || 1 })
      Reflect.deleteProperty(node, "loc")
    },
  })

/** Gives an error the locations of its nodes, on its way to the client. */
export const withLocations = (error: GraphQLError): GraphQLError => {
  const locations = (error.nodes ?? []).flatMap((node) => locationsByNode.get(node) ?? [])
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
