/* A request that fails validation or a limit reaches no resolver, so its mutations get their audit rows here. */
import { Effect, Result } from "effect"
import {
  type DocumentNode,
  type FieldNode,
  getOperationAST,
  Kind,
  OperationTypeNode,
  parse,
  separateOperations,
  TypeInfo,
  valueFromASTUntyped,
  visit,
  visitWithTypeInfo,
} from "graphql"
import { AuditLog } from "../../core/services/for-server.ts"
import { type Caller, hasScope, type Scope } from "../access/caller.ts"
import { invalid } from "./errors.ts"
import { MAX_TOKENS } from "./limits.ts"
import { run } from "./run.ts"
import { schema } from "./schema.ts"
import { forbidden } from "./scopes.ts"
import type { WithServices } from "./services.ts"

/** The most audit rows for one refused request, to which no limit of aliases has applied. */
const MAX_ROWS = 50

interface Params {
  readonly query?: string | undefined
  readonly operationName?: string | null | undefined
  readonly variables?: Record<string, unknown> | null | undefined
}

/** Whether a request was refused before its execution began. */
export const wasRefused = (result: object): boolean => "errors" in result && !("data" in result)

/** The mutations that an operation selects, once for each key of its result. The document may be invalid. */
const mutationsIn = (document: DocumentNode, operationName: Params["operationName"]): ReadonlyArray<FieldNode> => {
  const operation = getOperationAST(document, operationName)
  if (operation?.operation !== OperationTypeNode.MUTATION) return []
  const fragments = document.definitions.filter(({ kind }) => kind === Kind.FRAGMENT_DEFINITION)
  const [used] = Object.values(separateOperations({ ...document, definitions: [operation, ...fragments] }))
  const types = new TypeInfo(schema)
  const found = new Map<string, FieldNode>()
  const Field = (node: FieldNode) => {
    if (types.getParentType() === schema.getMutationType() && types.getFieldDef()?.extensions["scope"] !== undefined)
      found.set(`${(node.alias ?? node.name).value} ${node.name.value}`, node)
  }
  visit(used!, visitWithTypeInfo(types, { Field }))
  return [...found.values()].slice(0, MAX_ROWS)
}

const refusalOf = (caller: Caller, node: FieldNode, variables: Params["variables"]) => {
  const field = schema.getMutationType()!.getFields()[node.name.value]!
  const scope = field.extensions["scope"] as Scope
  // The name of an unknown argument is text of the caller, which may be a secret.
  const known = (node.arguments ?? []).filter(({ name }) => field.args.some((arg) => arg.name === name.value))
  const args = Object.fromEntries(known.map(({ name, value }) => [name.value, valueFromASTUntyped(value, variables)]))
  const error = hasScope(caller, scope) ? invalid([]) : forbidden(caller, field.name, scope)
  return AuditLog.use((log) => log.recordRefusal({ actor: caller.name, operation: field.name, args }, error))
}

/**
 * Records the mutations of a request that was refused as a whole. One that cannot be parsed names none. A token with the
 * scope `subscribe` gets no entry, because it is public, and anyone could fill the log with it.
 */
export const recordRefused = async (
  context: WithServices,
  caller: Caller,
  { query = "", operationName, variables }: Params,
): Promise<void> => {
  if (!hasScope(caller, "read")) return
  const document = Result.try(() => parse(query, { maxTokens: MAX_TOKENS, noLocation: true }))
  if (Result.isFailure(document)) return
  const refusals = mutationsIn(document.success, operationName).map((node) => refusalOf(caller, node, variables))
  await run(context, Effect.all(refusals, { concurrency: "unbounded", discard: true }))
}
