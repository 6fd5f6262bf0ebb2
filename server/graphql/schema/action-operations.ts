import { Effect } from "effect"
import {
  Actions,
  CANCELLABLE,
  type DeliveryState,
  type DeliveryView,
  type ManyOutcome,
  RETRYABLE,
} from "../../../core/actions/for-server.ts"
import { builder } from "../builder.ts"
import { type EngineError, invalid } from "../errors.ts"
import { defined } from "../input.ts"
import { arg, mutation } from "../mutation.ts"
import type { WithServices } from "../services.ts"
import { ActionDeliveryStateType, ActionDeliveryType, shownOne } from "./action-delivery.ts"

const ActionDeliveriesChangedType = builder.objectRef<ManyOutcome>("ActionDeliveriesChanged").implement({
  description: "The result of a bulk retry or cancellation.",
  fields: (t) => ({
    changed: t.exposeInt("changed", { description: "Deliveries that were retried, or cancelled." }),
    skipped: t.exposeInt("skipped", {
      description:
        "Deliveries that were skipped because their outcome is unknown (resolve them one by one), they may be " +
        "duplicates (name their action), or they changed " +
        "concurrently.",
    }),
    endCursor: t.exposeString("next", {
      nullable: true,
      description: "Pass it as `after` to continue; null if no deliveries follow.",
    }),
  }),
})

const MAX_CHANGES = 10_000

/** Validates the limit and state of a bulk change. Throws INVALID with all problems. */
const manyArgs = <State extends DeliveryState>(
  first: number | null | undefined,
  state: DeliveryState | null | undefined,
  {
    verb,
    allowed,
    usual,
  }: { readonly verb: string; readonly allowed: ReadonlyArray<State>; readonly usual: ReadonlyArray<State> },
): { readonly limit: number; readonly states: ReadonlyArray<State> } => {
  const limit = first ?? 500
  const problems = []
  if (limit < 1 || limit > MAX_CHANGES) {
    problems.push({ path: "first", message: `is ${limit}; one call changes 1 to ${MAX_CHANGES} deliveries` })
  }
  const states = state == null ? usual : allowed.filter((one) => one === state)
  if (states.length === 0) {
    const names = allowed.map((one) => one.toUpperCase()).join(", ")
    problems.push({ path: "state", message: `is ${state!.toUpperCase()}; only these can be ${verb}: ${names}` })
  }
  if (problems.length > 0) throw invalid(problems)
  return { limit, states }
}

const RETRIED = { verb: "retried", allowed: RETRYABLE, usual: ["failed", "parked"] as const }
const CANCELLED = { verb: "cancelled", allowed: CANCELLABLE, usual: [] }

const decide = (
  context: WithServices,
  decision: (actions: Actions["Service"]) => Effect.Effect<DeliveryView, EngineError>,
) => Effect.map(Actions.use(decision), (delivery) => shownOne(context, delivery))

const id = arg.id({ description: "The delivery's id." })
const first = arg.int({
  required: false,
  defaultValue: 500,
  description: "The maximum number of deliveries to change, 1 to 10000.",
})
const code = arg.string({
  required: false,
  description:
    "Skips the deliveries with another code. Cancelling `maybe_duplicate` also skips the events and blocks with a delivery that has not run.",
})
const store = arg.id({ required: false, description: "Only deliveries in this store." })
const after = arg.string({
  required: false,
  description: "Continues after this `endCursor`, from an earlier call or a list.",
})

mutation("retryActionDelivery", {
  scope: "operate",
  type: ActionDeliveryType,
  description:
    "Retries a FAILED, PARKED or CANCELLED delivery and resets its attempts, or runs a WAITING one now. Its " +
    "database writes and recorded calls are not repeated. CONFLICT if it is running, has succeeded, or has " +
    "an unknown outcome (resolve it instead).",
  args: { id },
  resolve: (args, context) => decide(context, (actions) => actions.retry(args.id)),
})

mutation("retryActionDeliveries", {
  scope: "operate",
  type: ActionDeliveriesChangedType,
  description:
    "Retries many deliveries, oldest first, and skips those with an unknown outcome or an undismissed refused repeat. Without `action`, it also " +
    "skips those with the code `maybe_duplicate`. Returns once they are " +
    "queued.",
  args: {
    state: arg({
      type: ActionDeliveryStateType,
      required: false,
      description:
        "Only deliveries in this state: FAILED, PARKED, CANCELLED or WAITING. Defaults to FAILED and PARKED.",
    }),
    action: arg.id({ required: false, description: "Only deliveries to this action." }),
    code,
    store,
    first,
    after,
  },
  resolve: ({ state, action, ...args }) => {
    const many = manyArgs(args.first, state, RETRIED)
    return Actions.use((actions) =>
      actions.retryAll({
        ...many,
        ...defined({ action, code: args.code, store: args.store }),
        after: args.after ?? null,
      }),
    )
  },
})

mutation("resolveActionDelivery", {
  scope: "admin",
  type: ActionDeliveryType,
  description:
    "Resolves a call whose outcome is unknown, so that its delivery can continue. Check with the provider " +
    "first. If `done`, the run receives `result`; otherwise the call is sent. INVALID, with all problems, if " +
    "the result does not fit the operation's output schema. CONFLICT if there is nothing to resolve.",
  args: {
    id,
    done: arg.boolean({
      description:
        "Whether the provider carried out the call. `false` sends it again under a new idempotency key, so a " +
        "wrong `false` makes it happen twice. A wrong `true` means that it never happens.",
    }),
    result: arg({
      type: "JSON",
      required: false,
      description:
        "With `done: true`: the provider's result, as JSON that fits the operation's output schema. Defaults " +
        "to null.",
    }),
  },
  resolve: (args, context) => {
    if (!args.done && args.result != null) {
      throw invalid([{ path: "result", message: "requires done: true; a call that was not carried out has no result" }])
    }
    return decide(context, (actions) =>
      actions.resolve(args.id, args.done ? { done: true, result: args.result ?? null } : { done: false }),
    )
  },
})

mutation("cancelActionDelivery", {
  scope: "admin",
  type: ActionDeliveryType,
  description:
    "Cancels a WAITING, FAILED or PARKED delivery. Earlier provider calls are not undone. It can be retried " +
    "until it is removed. CONFLICT in any other state.",
  args: { id },
  resolve: (args, context) => decide(context, (actions) => actions.cancel(args.id)),
})

mutation("dismissActionFault", {
  scope: "admin",
  type: "ID",
  description:
    "Ends the fault `action_repeat_refused` for a delivery, or `action_blocks_skipped`, `action_keys_elsewhere` or `action_writes_lost` for an action, and returns `id`. Follow the fault's remedy first. " +
    "CONFLICT unless that remedy says to dismiss it.",
  args: { id: arg.id({ description: "The delivery's id, or the action's name." }) },
  resolve: (args) => Actions.use((actions) => Effect.as(actions.dismiss(args.id), args.id)),
})

mutation("cancelActionDeliveries", {
  scope: "admin",
  type: ActionDeliveriesChangedType,
  description: "Cancels many deliveries to one action, oldest first.",
  args: {
    action: arg.id({ description: "The action whose deliveries are cancelled." }),
    state: arg({
      type: ActionDeliveryStateType,
      description: "Only deliveries in this state: WAITING, FAILED or PARKED.",
    }),
    code,
    store,
    first,
    after,
  },
  resolve: ({ state, action, ...args }) => {
    const many = manyArgs(args.first, state, CANCELLED)
    return Actions.use((actions) =>
      actions.cancelAll({
        ...many,
        action,
        ...defined({ code: args.code, store: args.store }),
        after: args.after ?? null,
      }),
    )
  },
})
