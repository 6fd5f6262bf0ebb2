/*
 * Decides what a token with the scope `subscribe` may ask for. Such a token is public, so it gets only the fields and
 * arguments that are listed here, and one that is added to the schema later is denied. An operation that selects anything
 * else is refused as a whole, before any resolver runs.
 *
 * The feed itself leaves out the items and networks of other monitors (see core/history/feed/confinement.ts).
 */
import {
  type DocumentNode,
  type FieldNode,
  getArgumentValues,
  GraphQLError,
  isIntrospectionType,
  Kind,
  separateOperations,
  TypeInfo,
  type ValidatedExecutionArgs,
  visit,
  visitWithTypeInfo,
} from "graphql"
import { Feed } from "../../core/services/for-server.ts"
import { type Caller, monitorsOf, type Scope } from "../access/caller.ts"
import type { GraphqlContext } from "./builder.ts"
import { run } from "./run.ts"
import { forbidden } from "./scopes.ts"

const FIELDS: Readonly<Record<string, ReadonlyArray<string>>> = {
  Query: ["me", "matches"],
  Subscription: ["feed", "matches", "retractions", "checkpoints"],
  Caller: ["name", "scope"],
  FeedItem: ["position", "network"],
  MatchEmitted: ["position", "network", "match", "life", "emission", "emissionCursor", "late"],
  MatchRetracted: ["position", "network", "monitor", "matchId", "life", "cursor", "message"],
  CheckpointAdvanced: ["position", "network", "checkpoint"],
  Checkpoint: ["network", "cursor", "updatedAt"],
  Cursor: ["primary", "secondary"],
  MatchConnection: ["edges", "nodes", "pageInfo", "totalCount"],
  MatchEdge: ["cursor", "node"],
  PageInfo: ["hasNextPage", "hasPreviousPage", "startCursor", "endCursor"],
  Match: [
    "id",
    "monitor",
    "network",
    "event",
    "cursor",
    "time",
    "retracted",
    "paymentId",
    "sum",
    "count",
    "alert",
    "message",
  ],
  Alert: ["status", "key", "since", "id", "firingMatchId", "reminder", "update", "escalation", "incident", "reason"],
  Message: ["title", "severity", "text", "fields", "links", "amount", "url", "time", "status", "lapsed", "retracted"],
  MessageField: ["name", "value", "url"],
  MessageLink: ["name", "url"],
  MessageAmount: ["value", "asset", "token"],
}

const FILTER = ["network", "monitor", "severity", "after"]

const ARGUMENTS: Readonly<Record<string, ReadonlyArray<string>>> = {
  "Query.matches": [...FILTER, "first", "last", "before", "since", "until", "includeRetracted"],
  "Subscription.feed": [...FILTER, "checkpoints", "strict"],
  "Subscription.matches": FILTER,
  "Subscription.retractions": FILTER,
  "Subscription.checkpoints": ["network"],
  "Match.message": ["retraction"],
}

/** Refuses an argument's value. It does not repeat the value, and is the same whether that resource exists or not. */
const notItsOwn = ({ name }: Caller, kind: "monitor" | "network"): GraphQLError =>
  new GraphQLError(
    `"${name}" may not read this ${kind}. Leave out the argument "${kind}" to get all that the token may read, or add a monitor to the token.`,
    { extensions: { code: "FORBIDDEN", scope: "READ" } },
  )

/** An operation with the fragments that it uses. */
const documentOf = ({ operation, fragmentDefinitions }: ValidatedExecutionArgs): DocumentNode =>
  Object.values(
    separateOperations({ kind: Kind.DOCUMENT, definitions: [operation, ...Object.values(fragmentDefinitions)] }),
  )[0]!

/** Throws FORBIDDEN if the caller has the scope `subscribe`, and the operation asks for more than that allows. */
export const checkSubscribeScope = async (execution: ValidatedExecutionArgs): Promise<void> => {
  const context = execution.contextValue as GraphqlContext
  const { caller } = context
  const monitors = monitorsOf(caller)
  if (monitors === undefined) return
  const networks = await run(
    context,
    Feed.use((feed) => feed.networksOf(monitors)),
  )

  const types = new TypeInfo(execution.schema)
  const checkField = (node: FieldNode): void => {
    const type = types.getParentType()!
    const field = types.getFieldDef()!
    if (field.name.startsWith("__") || isIntrospectionType(type)) return
    if (FIELDS[type.name]?.includes(field.name) !== true) {
      throw forbidden(caller, field.name, (field.extensions["scope"] as Scope | undefined) ?? "read")
    }
    for (const { name } of node.arguments ?? []) {
      if (ARGUMENTS[`${type.name}.${field.name}`]?.includes(name.value) !== true)
        throw forbidden(caller, `The argument "${name.value}" of ${field.name}`, "read")
    }
    const { monitor, network } = getArgumentValues(field, node, execution.variableValues)
    if (typeof monitor === "string" && !monitors.includes(monitor)) throw notItsOwn(caller, "monitor")
    if (typeof network === "string" && !networks.has(network)) throw notItsOwn(caller, "network")
  }
  visit(documentOf(execution), visitWithTypeInfo(types, { Field: checkField }))
}
