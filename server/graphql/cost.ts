import { Predicate } from "effect"
import {
  defaultFieldResolver,
  type FieldNode,
  getArgumentValues,
  getNamedType,
  getNullableType,
  type GraphQLField,
  type GraphQLObjectType,
  type GraphQLResolveInfo,
  isAbstractType,
  isIntrospectionType,
  isLeafType,
  isListType,
  isObjectType,
  OperationTypeNode,
  type ValidatedExecutionArgs,
} from "graphql"
import { rootSelectionOf, type Selection, subselectionOf } from "./internals.ts"
import { mergeDefinition } from "../../core/definitions/for-server.ts"
import { MAX_PAGE_SIZE } from "../../core/history/feed/for-server.ts"
import { jsonSize } from "../../core/model/for-server.ts"
import { Budget, MAX_RESULT_BYTES } from "./budget.ts"
import type { GraphqlContext } from "./builder.ts"
import { defined, MAX_LIST_PAGE, MAX_PAGE } from "./input.ts"
import type { ViewKind } from "./views.ts"

/** The bytes that the executor needs besides the text: for a field or an item of a list, and for a set of fields. */
const VALUE_COST = 32
const SELECTION_COST = 512

/** Stands for a value that only the database, a node or a mutation can tell. */
const UNKNOWN = Symbol("unknown")

/** What is assumed for unknown values. Queries check their real size when they have read them. */
const ASSUMED = { scalar: 256, json: 4096, items: 5 }

/** The types whose values are in memory, and whose resolvers have no effects. */
const KINDS: Readonly<Record<string, ViewKind>> = {
  Network: "networks",
  Monitor: "monitors",
  Sink: "sinks",
  List: "lists",
  Route: "routes",
  Silence: "silences",
  Watch: "watches",
}

const PAGES_IN_MEMORY = new Set(["MonitorConnection", "ContractConnection"])

type Field = GraphQLField<unknown, unknown>
type Arguments = Readonly<Record<string, unknown>>

/** The fields that hold the items of a page. Its size is an argument of the field that contains them. */
const PAGE_ITEMS = new Set(["edges", "nodes", "groups"])

/** The length of an unknown list. */
const assumedLength = ({ name }: Field, args: Arguments, outer: Arguments): number => {
  const [{ first, last }, max] = PAGE_ITEMS.has(name) ? [outer, MAX_PAGE] : [args, MAX_LIST_PAGE]
  const size = last ?? first
  return size === undefined ? ASSUMED.items : Math.max(0, Math.min(Number(size ?? MAX_PAGE), max))
}

/** The result of a mutation, as far as its arguments tell. Later fields of the operation see what it stores. */
const predictedResult = async (
  { views }: GraphqlContext,
  { name, type }: Field,
  { id, input, add }: Arguments,
): Promise<unknown> => {
  const kind = KINDS[getNamedType(type).name]
  if (kind === undefined || kind === "lists") return UNKNOWN
  if (name === "changeWatch") {
    const watch = await views.use("watches", (all) => all.get(String(id)))
    const grown = { ...watch, id, addresses: [watch?.addresses ?? [], add ?? []].flat() }
    views.assume(kind, grown as never)
    return grown
  }
  if (!Predicate.isObject(input)) return { id }
  const key = String(input["id"])
  const stored = () => (kind === "monitors" ? views.monitor(key) : views.use(kind, (all) => all.get(key)))
  // The typed spelling of a config or selector is about as large as its JSON.
  const written = { ...input, ...defined({ config: input["plugin"], selector: input["select"] }) }
  const result = name.startsWith("update") ? mergeDefinition({ ...(await stored()) }, written) : written
  if (input["validateOnly"] !== true) views.assume(kind, result as never)
  return result
}

/**
 * Throws TOO_COMPLEX if an operation's result would be too large, before anything is executed. It follows the selection
 * through the real resources and the schema, and stops at the limit, so it takes less time than any admitted operation.
 */
export const checkCost = async (execution: ValidatedExecutionArgs): Promise<void> => {
  const { schema, variableValues, operation } = execution
  const context = execution.contextValue as GraphqlContext
  const root = schema.getRootType(operation.operation)!
  const budget = new Budget()
  // Nothing checks an item of a subscription later, so its event counts as a very large one.
  const jsonCost = operation.operation === OperationTypeNode.SUBSCRIPTION ? MAX_PAGE_SIZE : ASSUMED.json

  const resolverOf = (parentType: GraphQLObjectType, field: Field, args: Arguments): ((source: unknown) => unknown) => {
    const type = getNamedType(field.type)
    if (parentType === schema.getMutationType()) return () => predictedResult(context, field, args)
    const isInMemory = type.name in KINDS || PAGES_IN_MEMORY.has(type.name) || isIntrospectionType(type)
    if (parentType === root && !isInMemory) return () => UNKNOWN
    if (field.extensions["readsDatabase"] === true) return () => UNKNOWN
    const { resolve = defaultFieldResolver } = field
    const info = { schema, parentType, fieldName: field.name } as GraphQLResolveInfo
    return (source) => (source === UNKNOWN ? UNKNOWN : resolve(source, args, context, info))
  }

  const addField = async (
    parentType: GraphQLObjectType,
    nodes: ReadonlyArray<FieldNode>,
    sources: ReadonlyArray<unknown>,
    outer: Arguments,
  ) => {
    const field: Field = schema.getField(parentType, nodes[0]!.name.value)!
    const type = getNamedType(field.type)
    const isLeaf = isLeafType(type)
    const isList = isListType(getNullableType(field.type))
    const args = argumentsOf(field, nodes[0]!)
    const resolve = resolverOf(parentType, field, args)
    const unknownCost = type.name === "JSON" ? jsonCost : ASSUMED.scalar
    const objects: Array<unknown> = []
    const add = (value: unknown) => {
      if (isLeaf) budget.spend(value === UNKNOWN ? unknownCost : jsonSize(value, budget.left))
      else if (value !== null && value !== undefined) objects.push(value)
    }
    for (const source of sources) {
      let value: unknown
      try {
        value = resolve(source)
        if (value instanceof Promise) value = await value
      } catch {
        // The executor reports the error. A full page in place of a refused one would hide it behind TOO_COMPLEX.
        value = PAGES_IN_MEMORY.has(type.name) ? null : UNKNOWN
      }
      if (!isList) add(value)
      else {
        const items = value === UNKNOWN ? Array(assumedLength(field, args, outer)).fill(UNKNOWN) : value
        for (const item of (items ?? []) as Iterable<unknown>) {
          budget.spend(VALUE_COST)
          add(item)
        }
      }
    }
    if (objects.length === 0) return
    for (const one of isAbstractType(type) ? schema.getPossibleTypes(type) : [type].filter(isObjectType)) {
      await addSelection(one, subselectionOf(execution, one, nodes), objects, args)
    }
  }

  const argumentsOf = (field: Field, node: FieldNode): Arguments => {
    try {
      return getArgumentValues(field, node, variableValues)
    } catch {
      return {} // The executor reports the error.
    }
  }

  const addSelection = async (
    type: GraphQLObjectType,
    selection: Selection,
    sources: ReadonlyArray<unknown>,
    outer: Arguments,
  ): Promise<void> => {
    budget.spend(SELECTION_COST)
    for (const [key, nodes] of selection) {
      budget.spend((VALUE_COST + key.length) * sources.length + VALUE_COST * nodes.length)
      await addField(type, nodes, sources, outer)
    }
  }

  await addSelection(root, rootSelectionOf(execution, root), [null], {})
  context.estimatedBytes = MAX_RESULT_BYTES - budget.left
  if (operation.operation === OperationTypeNode.MUTATION) context.views.forget()
}
