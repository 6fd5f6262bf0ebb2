import { Effect } from "effect"
import {
  Actions,
  type CallView,
  cursorsOf,
  type DeliveriesFilter,
  type DeliveryView,
} from "../../../core/actions/for-server.ts"
import { hasScope } from "../../access/caller.ts"
import { builder } from "../builder.ts"
import type { WithServices } from "../services.ts"
import { defined, pageSize } from "../input.ts"
import { pacedList } from "../paced.ts"
import { NOT_SHARED } from "../projection.ts"
import { readPage, run } from "../run.ts"
import { DeliveryKindType } from "./dead-letter.ts"
import { NODES, PageInfoType } from "./page-info.ts"

export const ActionDeliveryStateType = builder.enumType("ActionDeliveryState", {
  description: "The state of an action delivery.",
  values: {
    WAITING: { value: "waiting", description: "Waits until its first run or a retry is due." },
    RUNNING: { value: "running", description: "A runner is executing it." },
    SUCCEEDED: { value: "succeeded", description: "Completed. Removed after the retention period." },
    FAILED: {
      value: "failed",
      description:
        "No longer retried: it used up its attempts, the program has no such action, or its chain of events is " +
        "too long. Fix the cause in `reason` and retry it, or cancel it. It is kept until then.",
    },
    PARKED: {
      value: "parked",
      description:
        "Kept until an operator acts. Depending on `code`, resolve it, fix the program and retry it, or cancel " +
        "it.",
    },
    CANCELLED: {
      value: "cancelled",
      description: "Cancelled by an operator, or with its monitor. Removed after the retention period.",
    },
  } as const,
})

const ProviderCallStateType = builder.enumType("ProviderCallState", {
  description: "The state of a provider call.",
  values: {
    INTENT: {
      value: "intent",
      description: "The call may have been sent, and its outcome is unknown. Check with the provider.",
    },
    DONE: { value: "done", description: "The result is recorded. A rerun uses it instead of sending the call again." },
    FAILED: {
      value: "failed",
      description: "The call was refused, had no effect, or failed with an error that the action handled.",
    },
  } as const,
})

const ProviderCallType = builder.objectRef<CallView>("ProviderCall").implement({
  description: "A recorded call from an action to a provider. Its input and result are not exposed.",
  fields: (t) => ({
    place: t.exposeInt("place", { description: "Its index among the delivery's calls, from 0." }),
    operation: t.exposeString("operation", { description: "The operation's name." }),
    key: t.exposeString("key", {
      description:
        "Its idempotency key. If the provider keeps no keys, find the call by the event's `payload` and by `sentAt`.",
    }),
    state: t.expose("state", { type: ProviderCallStateType, description: "Whether its result is known." }),
    sentAt: t.expose("sentAt", {
      type: "DateTime",
      description: "The time just before the first request that may have taken effect.",
    }),
  }),
})

export const ActionEventType = builder.objectRef<DeliveryView>("ActionEvent").implement({
  description:
    "An event for actions: a monitor's match or retraction, or an event emitted by the program or an action.",
  fields: (t) => ({
    id: t.exposeID("event", { description: "Unique among all events. For a match, its delivery id." }),
    type: t.exposeString("type", {
      description: "Its type's name; `match:<monitor>` for the matches and retractions of a monitor.",
    }),
    version: t.exposeInt("version", { description: "The version of its type when it was emitted, from 1." }),
    payload: t.field({
      type: "JSON",
      nullable: true,
      extensions: NOT_SHARED,
      description: "What the program emitted, or the event of the match. Null for a caller without the scope admin.",
      resolve: ({ payload }, _, { caller }) => (hasScope(caller, "admin") ? payload : null),
    }),
    tenant: t.exposeString("tenant", {
      nullable: true,
      description: "The tenant it belongs to, if any. Its actions see only that tenant's data.",
    }),
    network: t.exposeID("network", { nullable: true, description: "The network of the match; null for other events." }),
    matchId: t.exposeID("matchId", { nullable: true, description: "The match's id; null for other events." }),
    life: t.exposeInt("life", {
      nullable: true,
      description: "The match's life, from 1; null for other events.",
    }),
    kind: t.field({
      type: DeliveryKindType,
      nullable: true,
      description: "Whether it is a match or a retraction; null for other events.",
      resolve: ({ kind }) => (kind === null ? null : kind === "match" ? "MATCH" : "RETRACTED"),
    }),
    createdAt: t.expose("emittedAt", { type: "DateTime", description: "When it was committed." }),
  }),
})

/** A delivery in a response. The calls of all deliveries in the response are loaded together. */
export interface ShownDelivery extends DeliveryView {
  readonly calls: () => Promise<ReadonlyMap<string, ReadonlyArray<CallView>>>
}

/** Adds a lazy loader that reads the calls of all these deliveries at once. */
const shown = (context: WithServices, deliveries: ReadonlyArray<DeliveryView>): ReadonlyArray<ShownDelivery> => {
  let all: ReturnType<ShownDelivery["calls"]> | undefined
  const calls = () =>
    (all ??= run(
      context,
      Actions.use((actions) => actions.calls(deliveries)),
    ))
  return deliveries.map((delivery) => ({ ...delivery, calls }))
}

export const shownOne = (context: WithServices, delivery: DeliveryView): ShownDelivery => shown(context, [delivery])[0]!

export const ActionDeliveryType = builder.objectRef<ShownDelivery>("ActionDelivery").implement({
  description: "The delivery of an event to an action that subscribes to it.",
  fields: (t) => ({
    id: t.exposeID("id", { description: "Stable: `<store>:<number>`." }),
    store: t.exposeID("store", {
      description: "The database that holds it: `runtime`, or the name of the program's own event store.",
    }),
    action: t.exposeID("action", { description: "The action's name." }),
    event: t.field({ type: ActionEventType, description: "What it delivers.", resolve: (delivery) => delivery }),
    state: t.expose("state", { type: ActionDeliveryStateType, description: "The current state." }),
    attempts: t.exposeInt("attempts", { description: "Failed runs since it was created or manually retried." }),
    due: t.expose("due", {
      type: "DateTime",
      description: "The earliest time of its next run. If it no longer waits, the time when it was last due.",
    }),
    code: t.exposeString("code", {
      nullable: true,
      description:
        "Why it does not run automatically. FAILED: `attempts_exhausted`, `unknown_action` (the program has no " +
        "such action, or no longer subscribes it), `event_chain_limit` (a chain of 16 events, each caused by the " +
        "previous one). PARKED: `outcome_unknown` (resolve it), `payload_unreadable` (the program's event type " +
        "cannot decode it; a program with another version that can decode it retries it), " +
        "`maybe_duplicate` (another action or monitor got the event, perhaps this one under another name), " +
        "`call_diverged` (the run did " +
        "not repeat the recorded calls; fix the action, then retry it), `call_refused` (the action did not " +
        "handle a provider's refusal; retry or cancel it), " +
        "`crashed` (its runs kept ending their process; fix the action, then retry it), " +
        "`held` (payouts are on hold, and it runs by itself after `releaseHold`), " +
        "`returned` (its payment has returned after a reorg or rewind, so it may repeat a payout), " +
        "`restored` (it may have called a provider before a restore or repair), " +
        "`records_lost` (the program's tables may have its writes from before a restore). " +
        "For the last three, `reason` says what to check, and what to do then.",
    }),
    reason: t.string({
      nullable: true,
      extensions: NOT_SHARED,
      description:
        "Explains `code`, or why the last run of a waiting delivery failed. For an unreadable payload it names " +
        "rules and fields, never values. Null for a caller without the scope admin, because an error may quote the payload.",
      resolve: ({ reason }, _, { caller }) => (hasScope(caller, "admin") ? reason : null),
    }),
    retryable: t.exposeBoolean("retryable", {
      description: "Whether `retryActionDelivery` would accept it now.",
    }),
    resolvable: t.exposeBoolean("resolvable", {
      description: "Whether it waits for `resolveActionDelivery`: its code is `outcome_unknown`.",
    }),
    resultSchema: t.field({
      type: "JSON",
      nullable: true,
      extensions: NOT_SHARED,
      description:
        "The JSON Schema of the `result` for `resolveActionDelivery`. Null unless it is `resolvable`, this process has the operation, and the caller has the scope admin.",
      resolve: ({ resultSchema }, _, { caller }) => (hasScope(caller, "admin") ? resultSchema : null),
    }),
    cancellable: t.exposeBoolean("cancellable", {
      description: "Whether `cancelActionDelivery` would accept it now.",
    }),
    calls: t.field({
      type: [ProviderCallType],
      description: "Its recorded provider calls, in order.",
      resolve: async ({ id, calls }) => [...((await calls()).get(id) ?? [])],
    }),
    createdAt: t.expose("createdAt", { type: "DateTime", description: "When it was committed, with its event." }),
    settledAt: t.expose("settledAt", {
      type: "DateTime",
      nullable: true,
      description: "When it succeeded, failed or was cancelled; otherwise null.",
    }),
  }),
})

interface Edge extends ShownDelivery {
  readonly cursor: string
}

interface Page {
  readonly deliveries: ReadonlyArray<Edge>
  readonly next: string | null
  readonly filter: DeliveriesFilter
}

const ActionDeliveryEdgeType = builder.objectRef<Edge>("ActionDeliveryEdge").implement({
  description: "A delivery in a page.",
  fields: (t) => ({
    cursor: t.exposeString("cursor", { description: "Pass it as `after` to continue after this delivery." }),
    node: t.field({ type: ActionDeliveryType, description: "The delivery.", resolve: (delivery) => delivery }),
  }),
})

const ActionDeliveryConnectionType = builder.objectRef<Page>("ActionDeliveryConnection").implement({
  description: "A page of deliveries to actions.",
  fields: (t) => ({
    edges: t.field({
      type: [ActionDeliveryEdgeType],
      description:
        "Without `newestFirst`, they are oldest first, and the store `runtime` comes before the program's own.",
      resolve: ({ deliveries }, _, context) => pacedList(context, deliveries),
    }),
    nodes: t.field({
      type: [ActionDeliveryType],
      description: NODES,
      resolve: ({ deliveries }, _, context) => pacedList(context, deliveries),
    }),
    pageInfo: t.field({
      type: PageInfoType,
      description: "Where the page ends.",
      resolve: ({ deliveries, next }) => ({
        hasNextPage: next !== null,
        startCursor: deliveries[0]?.cursor ?? null,
        endCursor: deliveries.at(-1)?.cursor ?? null,
      }),
    }),
    totalCount: t.int({
      description:
        "The number of deliveries that pass the filter, on all pages. Counts up to 10000 per action, state and " +
        "store.",
      resolve: ({ filter }, _, context) =>
        run(
          context,
          Actions.use((actions) => actions.count(filter)),
        ),
    }),
  }),
})

builder.queryFields((t) => ({
  actionDeliveries: t.field({
    type: ActionDeliveryConnectionType,
    description:
      "Deliveries of events to the program's actions, oldest first. NOT_FOUND for an unknown store, or an action " +
      "that no process has and that has no deliveries. INVALID_POSITION if `after` is not a cursor of this list.",
    args: {
      state: t.arg({ type: ActionDeliveryStateType, required: false, description: "Only deliveries in this state." }),
      action: t.arg.id({ required: false, description: "Only deliveries to this action." }),
      store: t.arg.id({ required: false, description: "Only deliveries in this store." }),
      matchId: t.arg.id({ required: false, description: "Only deliveries of this match and of its retractions." }),
      newestFirst: t.arg.boolean({ required: false, description: "Begins with the newest delivery of any store." }),
      first: t.arg.int({
        required: false,
        defaultValue: 50,
        description: "The page size, 1 to 1000.",
      }),
      after: t.arg.string({ required: false, description: "The `endCursor` of the previous page." }),
    },
    resolve: (_, { state, action, store, matchId, newestFirst, first, after }, context) => {
      const limit = pageSize(first)
      const filter = defined({ state, action, store, matchId })
      const request = { ...filter, ...defined({ newestFirst, after }), limit }
      return readPage(
        context,
        Actions.use((actions) => actions.list(request)).pipe(
          Effect.map(({ deliveries, next }) => {
            const cursors = cursorsOf(request, deliveries)
            return {
              deliveries: shown(context, deliveries).map((one, i) => ({ ...one, cursor: cursors[i]! })),
              next,
              filter,
            }
          }),
        ),
      )
    },
  }),
  actionDelivery: t.field({
    type: ActionDeliveryType,
    nullable: true,
    description: "One delivery, or null if it does not exist or was removed.",
    args: { id: t.arg.id({ description: "The delivery's id." }) },
    resolve: (_, { id }, context) =>
      run(
        context,
        Actions.use((actions) => actions.get(id)).pipe(
          Effect.map((delivery) => shownOne(context, delivery)),
          Effect.catchTag("DeliveryNotFound", () => Effect.succeed(null)),
        ),
      ),
  }),
}))
