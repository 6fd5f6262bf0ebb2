import SchemaBuilder from "@pothos/core"
import { GraphQLSchema, version } from "graphql"

/**
 * Throws if the server's libraries have loaded another copy of graphql than the server itself. npm installs them so
 * beside a version outside our range, and the server would then fail with an error that names neither cause nor remedy.
 */
export const requireOneGraphql = (): void => {
  const schema: unknown = new SchemaBuilder({}).toSchema()
  if (schema instanceof GraphQLSchema) return
  throw new Error(
    `This project has two copies of the package graphql, and blockwatcher's server needs its libraries to use version ${version}. ` +
      `Run: npm install graphql@${version} && npm dedupe`,
  )
}
