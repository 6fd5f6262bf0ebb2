import {
  defaultFieldResolver,
  type ExecutionArgs,
  type FieldNode,
  getArgumentValues,
  type GraphQLObjectType,
  type GraphQLOutputType,
  type GraphQLResolveInfo,
  isAbstractType,
  isLeafType,
  isNonNullType,
  isObjectType,
  type ValidatedExecutionArgs,
  validateExecutionArgs,
} from "graphql"
import { rootSelectionOf, type Selection, subselectionOf } from "./internals.ts"

type Project = (value: unknown) => string

/** The `extensions` of a field below a subscription that is asynchronous, or depends on more than the event. */
export const NOT_SHARED = { isShared: false }

const unsupported = (): never => {
  throw new Error("this value needs the executor")
}

/**
 * Plans a subscription's selection once, where the executor does so for every event. The returned function gives an
 * event's result as JSON. It covers what feed items need, objects and scalars with synchronous resolvers, and throws at
 * anything else.
 */
export const projectionOf = (args: ExecutionArgs): Project => {
  const execution = validateExecutionArgs(args) as ValidatedExecutionArgs
  const { schema, variableValues, contextValue } = execution

  const ofFields = (parentType: GraphQLObjectType, selected: Selection): Project => {
    const members = Array.from(selected, ([key, nodes], i): Project => {
      const prefix = `${i === 0 ? "" : ","}"${key}":`
      const fieldName = nodes[0]!.name.value
      if (fieldName === "__typename") return () => `${prefix}"${parentType.name}"`
      const field = parentType.getFields()[fieldName]!
      if (field.extensions["isShared"] === false) return unsupported
      const { resolve = defaultFieldResolver } = field
      const values = getArgumentValues(field, nodes[0]!, variableValues)
      const info = { schema, parentType, fieldName } as GraphQLResolveInfo
      const project = ofType(field.type, nodes, info)
      return (source) => prefix + project(resolve(source, values, contextValue, info))
    })
    return (source) => `${members.reduce((json, member) => json + member(source), "{")}}`
  }

  const ofType = (type: GraphQLOutputType, nodes: ReadonlyArray<FieldNode>, info: GraphQLResolveInfo): Project => {
    const isRequired = isNonNullType(type)
    const project = ofPresent(isRequired ? type.ofType : type, nodes, info)
    return (value) => (value == null ? (isRequired ? unsupported() : "null") : project(value))
  }

  const ofPresent: typeof ofType = (type, nodes, info) => {
    if (isLeafType(type)) return (value) => JSON.stringify(type.serialize(value))
    if (isObjectType(type)) return ofFields(type, subselectionOf(execution, type, nodes))
    if (!isAbstractType(type)) return unsupported()
    const byName = new Map<unknown, Project>(
      schema.getPossibleTypes(type).map((one) => [one.name, ofPresent(one, nodes, info)]),
    )
    return (value) => (byName.get(type.resolveType!(value, contextValue, info, type)) ?? unsupported)(value)
  }

  const root = schema.getSubscriptionType()!
  const data = ofFields(root, rootSelectionOf(execution, root))
  // Unlike a concatenation, `join` gives a flat string, which is cheaper to keep and to copy for each subscriber.
  return (event) => ['{"data":', data(event), "}"].join("")
}
