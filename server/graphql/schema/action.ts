import { Clock, Effect, Stream } from "effect"
import { Actions, type ActionView, type DeliveryChange, type KnownAction } from "../../../core/actions/for-server.ts"
import { builder } from "../builder.ts"
import { run, subscribe } from "../run.ts"
import type { WithServices } from "../services.ts"
import { ActionDeliveryStateType, ActionDeliveryType, shownOne } from "./action-delivery.ts"

const ActionSubscriptionType = builder.objectRef<ActionView["subscriptions"][number]>("ActionSubscription").implement({
  description: "An event type that an action subscribes to.",
  fields: (t) => ({
    type: t.exposeString("type", {
      description: "The type's name; `match:<monitor>` for the matches and retractions of a monitor.",
    }),
    version: t.exposeInt("version", { description: "The schema version that the program decodes it with." }),
    monitor: t.exposeID("monitor", {
      nullable: true,
      description: "The monitor, which must list the sink `actions`; null for events that the program emits.",
    }),
  }),
})

const ActionDeliveryCountType = builder.objectRef<ActionView["counts"][number]>("ActionDeliveryCount").implement({
  description: "How many deliveries an action has in one state.",
  fields: (t) => ({
    store: t.exposeID("store", { description: "The store that holds them." }),
    state: t.expose("state", { type: ActionDeliveryStateType, description: "The state." }),
    deliveries: t.exposeInt("deliveries", { description: "The count, capped at 10000." }),
  }),
})

/** An action, and the time at which it was read. */
interface Shown extends KnownAction {
  readonly now: number
  readonly counts: () => Promise<ActionView["counts"]>
}

const ActionType = builder.objectRef<Shown>("Action").implement({
  description: "A durable action of the program.",
  fields: (t) => ({
    name: t.exposeID("name", { description: "Stored with each of its deliveries." }),
    otherNames: t.idList({
      description: "Its names in other releases, as `formerly` declares them. It also runs their deliveries.",
      resolve: ({ otherNames = [] }) => [...otherNames],
    }),
    declared: t.exposeBoolean("declared", {
      description:
        "Whether this process declares it. If no process does, its deliveries fail with `unknown_action`: restore the action " +
        "and retry them, or cancel them.",
    }),
    elsewhere: t.exposeBoolean("elsewhere", {
      description: "Whether another process has it that runs, or may be restarting.",
    }),
    retired: t.boolean({
      description: "Whether it is retired, and so gets no events.",
      resolve: ({ retired = false }) => retired,
    }),
    retirable: t.boolean({
      description: "Whether `retireAction` is for it: it is not retired, and no process runs it.",
      resolve: ({ declared, elsewhere, stopped = false, retired = false }) =>
        !declared && !retired && (stopped || !elsewhere),
    }),
    eventTypes: t.exposeStringList("eventTypes", {
      description:
        "The types that it gets in any process, such as `match:<monitor>`. If no process has it, those of its newest deliveries.",
    }),
    subscriptions: t.field({
      type: [ActionSubscriptionType],
      description: "The events that it receives in this process.",
      resolve: ({ subscriptions }) => [...subscriptions],
    }),
    formerMonitors: t.idList({
      description:
        "The monitors that it once subscribed to, which may be deleted. Empty unless this process declares it.",
      resolve: ({ formerMonitors = [] }) => [...formerMonitors],
    }),
    counts: t.field({
      type: [ActionDeliveryCountType],
      description: "Its deliveries by store and state. Zero counts are omitted.",
      resolve: ({ counts }) => counts(),
    }),
    oldestWaitingSeconds: t.float({
      nullable: true,
      description: "The age of the oldest WAITING delivery, in seconds; null if there is none.",
      resolve: async ({ counts, now }) => {
        const oldest = (await counts()).flatMap(({ state, oldest }) => (state === "waiting" ? [oldest] : []))
        return oldest.length === 0 ? null : Math.max(0, now - Math.min(...oldest)) / 1000
      },
    }),
  }),
})

/** Reads the actions. Their deliveries are counted once, and only if the query asks for that. */
const allActions = Effect.fnUntraced(function* (context: WithServices) {
  const { known, overview } = yield* Actions
  const now = yield* Clock.currentTimeMillis
  let counted: Promise<ReadonlyArray<ActionView>> | undefined
  return (yield* known).map((action): Shown => {
    const isOwn = ({ name }: ActionView) => name === action.name
    const counts = async () => (await (counted ??= run(context, overview()))).find(isOwn)?.counts ?? []
    return { ...action, now, counts }
  })
})

builder.queryField("actions", (t) =>
  t.field({
    type: [ActionType],
    description: "The durable actions of all the program's processes, and removed ones that still have deliveries.",
    resolve: (_, __, context) => run(context, allActions(context)),
  }),
)

const ActionDeliveryChangeType = builder.objectRef<DeliveryChange>("ActionDeliveryChange").implement({
  description: "A change of a delivery's state.",
  fields: (t) => ({
    deliveryId: t.exposeID("id", { description: "The delivery's id." }),
    store: t.exposeID("store", { description: "The store that holds it." }),
    action: t.exposeID("action", { description: "The action's name." }),
    event: t.exposeID("event", { description: "The event's id." }),
    state: t.expose("state", { type: ActionDeliveryStateType, description: "The new state." }),
    code: t.exposeString("code", { nullable: true, description: "Why it is FAILED or PARKED; otherwise null." }),
    delivery: t.field({
      type: ActionDeliveryType,
      nullable: true,
      description: "The delivery now. Its state may have changed again.",
      resolve: ({ id }, _, context) =>
        run(
          context,
          Actions.use((actions) => actions.get(id)).pipe(
            Effect.map((delivery) => shownOne(context, delivery)),
            Effect.catchTag("DeliveryNotFound", () => Effect.succeed(null)),
          ),
        ),
    }),
  }),
})

builder.subscriptionField("actionDeliveryChanges", (t) =>
  t.field({
    type: ActionDeliveryChangeType,
    description:
      "State changes that this process or its cluster makes from now on. Not durable: changes by other runners " +
      "on the same database are not included, and a slow reader loses the oldest. Use `actionDeliveries` for the " +
      "stored state.",
    args: {
      state: t.arg({ type: ActionDeliveryStateType, required: false, description: "Only changes to this state." }),
      action: t.arg.id({ required: false, description: "Only deliveries to this action." }),
      store: t.arg.id({ required: false, description: "Only deliveries in this store." }),
    },
    subscribe: (_, { state, action, store }, context) =>
      subscribe(
        context,
        Actions.useSync(({ changes }) =>
          Stream.filter(
            changes,
            (change) =>
              (state == null || change.state === state) &&
              (action == null || change.action === action) &&
              (store == null || change.store === store),
          ),
        ),
      ),
    resolve: (change) => change,
  }),
)
