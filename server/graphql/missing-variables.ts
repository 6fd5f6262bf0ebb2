/*
 * Finds the keys of an input whose variable is missing, which means unset or null. A resolver's arguments do not tell a
 * forgotten `address: $token` from an address that was left out to select every contract.
 *
 * A put refuses every unset variable. A null one means the default, unless it is in a selector's filter or leaves a `match`
 * empty. An update keeps the key of an unset variable.
 */
import { Record } from "effect"
import { type GraphQLSchema, Kind, type ValueNode } from "graphql"
import { isPlainObject, type PlainObject } from "../../core/model/for-server.ts"

/** For each object that is written out in an operation, the keys whose variable is missing. */
const missing = new WeakMap<object, Map<string, "unset" | "null">>()

const noteMissing = (node: ValueNode, value: unknown, variables: PlainObject): void => {
  if (Array.isArray(value)) {
    // GraphQL takes a single item in place of a list.
    const items = node.kind === Kind.LIST ? node.values : [node]
    for (const [index, item] of items.entries()) noteMissing(item, value[index], variables)
  } else if (node.kind === Kind.OBJECT && isPlainObject(value)) {
    const keys = new Map<string, "unset" | "null">()
    for (const { name, value: written } of node.fields) {
      if (written.kind !== Kind.VARIABLE) noteMissing(written, value[name.value], variables)
      else if (variables[written.name.value] === undefined) keys.set(name.value, "unset")
      else if (variables[written.name.value] === null) keys.set(name.value, "null")
    }
    missing.set(value, keys)
  }
}

/** Makes each operation that takes definitions, as `input` or `inputs`, note their missing variables before it runs. */
export const notingMissingVariables = (schema: GraphQLSchema): GraphQLSchema => {
  const roots = [schema.getQueryType()!, schema.getMutationType()!, schema.getSubscriptionType()!]
  for (const field of roots.flatMap((root) => Object.values(root.getFields()))) {
    if (!field.args.some(({ name }) => name === "input" || name === "inputs")) continue
    const step = field.subscribe === undefined ? "resolve" : "subscribe"
    const run = field[step]!
    field[step] = (source, args, context, info) => {
      for (const { name, value } of info.fieldNodes[0]!.arguments ?? [])
        noteMissing(value, args[name.value], info.variableValues.coerced)
      return run(source, args, context, info)
    }
  }
  return schema
}

/** The keys of an input's object whose variable is missing. A copy of the object has none. */
export const missingKeysOf = (input: PlainObject): ReadonlyArray<string> => [...(missing.get(input)?.keys() ?? [])]

/** The paths of all keys in an input whose variable is unset, as the operation spells them. */
export const unsetPathsOf = (input: unknown): ReadonlyArray<string> => {
  if (!isPlainObject(input) && !Array.isArray(input)) return []
  const own = [...(missing.get(input) ?? [])].flatMap(([key, how]) => (how === "unset" ? [key] : []))
  const nested = Object.entries(input).flatMap(([key, value]) => unsetPathsOf(value).map((path) => `${key}.${path}`))
  return [...own, ...nested]
}

/** Omits the keys whose variable is unset. A JSON literal has them as nulls, with which an update would reset them. */
export const withoutUnsetKeys = (input: PlainObject): PlainObject =>
  Object.fromEntries(
    Object.entries(input)
      .filter(([key]) => missing.get(input)?.get(key) !== "unset")
      .map(([key, value]) => [key, isPlainObject(value) ? withoutUnsetKeys(value) : value]),
  )

/** Gives the JSON that was read from a typed input a null for each missing variable, as a JSON literal would have. */
export const withMissingAsNull = (json: unknown, input: unknown, except: ReadonlyArray<string> = []): unknown => {
  if (json === input) return json
  if (Array.isArray(json) && Array.isArray(input)) return json.map((item, i) => withMissingAsNull(item, input[i]))
  if (!isPlainObject(json) || !isPlainObject(input)) return json
  const nulls = missingKeysOf(input).flatMap((key) => (except.includes(key) ? [] : [[key, null] as const]))
  return { ...Record.map(json, (value, key) => withMissingAsNull(value, input[key])), ...Object.fromEntries(nulls) }
}
