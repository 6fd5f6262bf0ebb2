import {
  defaultFieldResolver,
  GraphQLError,
  type GraphQLFieldResolver,
  type GraphQLSchema,
  isObjectType,
} from "graphql"
import { type Caller, hasScope, type Scope } from "../access/caller.ts"
import type { GraphqlContext } from "./builder.ts"
import { NOT_SHARED } from "./projection.ts"

/** The `extensions` of a query, subscription or field for which `read` is not enough. Its result is never shared. */
export const needs = (scope: Scope) => ({ ...NOT_SHARED, scope })

/** The refusal of `operation` for a caller below `scope`. */
export const forbidden = (caller: Caller, operation: string, scope: Scope): GraphQLError =>
  new GraphQLError(
    `${operation} needs the scope ${scope}, but "${caller.name}" has ${caller.scope}. Use a token with that scope.`,
    { extensions: { code: "FORBIDDEN", scope: scope.toUpperCase() } },
  )

type Resolver = GraphQLFieldResolver<unknown, GraphqlContext>

const guarded =
  (scope: Scope, resolve: Resolver): Resolver =>
  (source, args, context, info) => {
    if (!hasScope(context.caller, scope)) throw forbidden(context.caller, info.fieldName, scope)
    return resolve(source, args, context, info)
  }

/** Guards every field that has a scope, and names it in the description. A mutation is guarded by `mutation`. */
export const withScopes = (schema: GraphQLSchema): GraphQLSchema => {
  for (const type of Object.values(schema.getTypeMap()).filter(isObjectType)) {
    for (const field of Object.values(type.getFields())) {
      const scope = field.extensions["scope"] as Scope | undefined
      if (scope === undefined) continue
      field.description = `${field.description} Scope: ${scope}.`
      if (type === schema.getMutationType()) continue
      if (field.subscribe !== undefined) field.subscribe = guarded(scope, field.subscribe)
      else field.resolve = guarded(scope, field.resolve ?? defaultFieldResolver)
    }
  }
  return schema
}
