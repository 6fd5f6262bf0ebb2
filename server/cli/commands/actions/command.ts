import { Effect, Option, Result } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { counted } from "../../../../core/base/for-server.ts"
import { CommandFailed } from "../../client/command-failed.ts"
import { common, each, print, send } from "../../client/command.ts"
import { operation, type ResultOf } from "../../client/operation.ts"
import { withHelp } from "../../terminal/help.ts"
import { oneLine, safeJson, table } from "../../terminal/table.ts"
import { repair } from "./repair.ts"
import { retire } from "./retire.ts"

const STATES = ["waiting", "running", "succeeded", "failed", "parked", "cancelled"] as const

const state = <const States extends ReadonlyArray<string>>(states: States, description: string) =>
  Flag.Literals("state", states).pipe(Flag.withDescription(description), Flag.optional)

const filter = {
  action: Flag.String("action").pipe(Flag.withDescription("Only deliveries to this action."), Flag.optional),
  store: Flag.String("store").pipe(
    Flag.withDescription("Only deliveries in this event store: runtime, or the name of your program's own store."),
    Flag.optional,
  ),
}

const after = Flag.String("after").pipe(
  Flag.withDescription("Continues after this cursor, as printed by the previous command."),
  Flag.optional,
)

const limit = Flag.Int("first").pipe(
  Flag.withDescription("Without ids: how many deliveries to change at most, 1 to 10000 (default 500)."),
  Flag.optional,
)

/** Converts a state to its GraphQL enum value. */
const asArgument = Option.map((name: string) => name.toUpperCase())

const HEADING = ["ID", "CAME", "ACTION", "STATE", "EVENT", "MATCH", "ATTEMPTS", "CODE", "REASON"]

const DELIVERY = `id store action event { id type version tenant network matchId life kind createdAt payload } state attempts due
  code reason retryable resolvable resultSchema cancellable calls { place operation key state sentAt } createdAt settledAt`

const LIST = operation(`query ($state: ActionDeliveryState, $action: ID, $store: ID, $first: Int, $after: String) {
    actionDeliveries(state: $state, action: $action, store: $store, first: $first, after: $after) {
      totalCount edges { node { ${DELIVERY} } } pageInfo { hasNextPage endCursor }
    }
  }`)

const RETRY = operation(`mutation ($id: ID!) { retryActionDelivery(id: $id) { state } }`)

const RESOLVE = operation(`mutation ($id: ID!, $done: Boolean!, $result: JSON) {
    resolveActionDelivery(id: $id, done: $done, result: $result) { state }
  }`)

const CANCEL = operation(`mutation ($id: ID!) { cancelActionDelivery(id: $id) { state } }`)

const DISMISS = operation(`mutation ($id: ID!) { dismissActionFault(id: $id) }`)

const RETRY_ALL =
  operation(`mutation ($state: ActionDeliveryState, $action: ID, $code: String, $store: ID, $first: Int, $after: String) {
    retryActionDeliveries(state: $state, action: $action, code: $code, store: $store, first: $first, after: $after) {
      changed skipped endCursor
    }
  }`)

const CANCEL_ALL =
  operation(`mutation ($state: ActionDeliveryState!, $action: ID!, $code: String, $store: ID, $first: Int, $after: String) {
    cancelActionDeliveries(state: $state, action: $action, code: $code, store: $store, first: $first, after: $after) {
      changed skipped endCursor
    }
  }`)

type Delivery = ResultOf<typeof LIST>["actionDeliveries"]["edges"][number]["node"]

const lineOf = ({ id, createdAt, action, state, event, attempts, code, reason }: Delivery): ReadonlyArray<string> => [
  id,
  createdAt,
  action,
  state,
  event.kind === "RETRACTED" ? `${event.type} retracted` : event.type,
  event.matchId === null ? "-" : event.life === 1 ? event.matchId : `${event.matchId}-${event.life}`,
  `${attempts}`,
  code ?? "-",
  reason ?? "",
]

/** The paragraph by which an admin judges a delivery that is not done. Other scopes get no payload. */
const subjectOf = ({ id, event, calls, retryable, resolvable, resultSchema }: Delivery): ReadonlyArray<string> => {
  if (!(retryable || resolvable) || (event.payload === null && resultSchema === null)) return []
  const lines = [
    `Delivery ${id}`,
    `  payload        ${safeJson(event.payload)}`,
    ...calls
      .filter(({ state }) => state === "INTENT")
      .map(({ operation, sentAt, key }) => `  open call      ${operation}, sent at ${sentAt}, key ${key}`),
    ...(resultSchema === null ? [] : [`  result schema  ${safeJson(resultSchema)}`]),
  ]
  return [lines.map(oneLine).join("\n")]
}

const list = Command.make(
  "list",
  {
    ...filter,
    state: state(STATES, "Only deliveries in this state."),
    first: Flag.Int("first").pipe(
      Flag.withDescription("How many deliveries to show at most, 1 to 1000 (default 50)."),
      Flag.withDefault(50),
    ),
    after,
    ...common,
  },
  Effect.fnUntraced(function* ({ url, json, state, first, ...rest }) {
    const { actionDeliveries } = yield* send(url, LIST, {
      ...rest,
      state: asArgument(state),
      first: Option.some(first),
    })
    const { totalCount, pageInfo } = actionDeliveries
    const deliveries = actionDeliveries.edges.map(({ node }) => node)
    const more = pageInfo.hasNextPage ? `; continue with --after ${pageInfo.endCursor}` : ""
    const footer = `${deliveries.length} of ${counted(totalCount, "delivery", "deliveries")}${more}`
    yield* print(
      json,
      { totalCount, ...pageInfo, deliveries },
      deliveries.length === 0
        ? footer
        : [table(HEADING, deliveries.map(lineOf)), footer, ...deliveries.flatMap(subjectOf)].join("\n\n"),
    )
  }),
).pipe(
  withHelp({
    summary: "Lists deliveries to actions, oldest first.",
    details:
      "With an admin token, it also shows the reasons, and the payloads of unfinished deliveries. --json adds the provider calls and, for an admin, all payloads.",
    examples: ["actions list --state parked"],
  }),
)

const ids = (without: string) =>
  Argument.String("ID").pipe(
    Argument.withDescription(`Delivery ids, as shown by actions list; ${without}`),
    Argument.variadic(),
  )

/** Whether flags select the deliveries, rather than ids. Fails if both or neither are given. */
const isFilter = Effect.fnUntraced(function* (
  named: ReadonlyArray<string>,
  needed: Readonly<Record<string, Option.Option<unknown>>>,
  others: Readonly<Record<string, Option.Option<unknown>>>,
) {
  const set = (flags: typeof needed) => Object.keys(flags).filter((name) => Option.isSome(flags[name]!))
  if (named.length > 0) {
    const conflicting = [...set(needed), ...set(others)]
    if (conflicting.length === 0) return false
    return yield* new CommandFailed({ reason: `--${conflicting.join(" and --")} cannot be combined with ids` })
  }
  if (set(needed).length === Object.keys(needed).length) return true
  const flags = Object.keys(needed).map((name) => `--${name}`)
  return yield* new CommandFailed({
    reason: `give delivery ids, or select deliveries with ${flags.join(" and ")}`,
  })
})

const printMany = (
  json: boolean,
  what: string,
  outcome: { readonly changed: number; readonly skipped: number; readonly endCursor: string | null },
) => {
  const { changed, skipped, endCursor } = outcome
  const lines = [
    `${changed} ${what}, ${skipped} skipped`,
    ...(endCursor === null ? [] : [`continue with --after ${endCursor}`]),
  ]
  return print(json, outcome, lines.join("\n"))
}

const onlyCode = Flag.String("code").pipe(
  Flag.withDescription("Only deliveries with this code, as shown by actions list."),
  Flag.optional,
)

const retry = Command.make(
  "retry",
  {
    ...filter,
    ids: ids("or use --state to select all in one state."),
    state: state(
      ["failed", "parked", "cancelled", "waiting"],
      "Selects the deliveries in this state, except those with the code outcome_unknown. Those with maybe_duplicate are selected only with --action.",
    ),
    code: onlyCode,
    first: limit,
    after,
    ...common,
  },
  Effect.fnUntraced(function* ({ url, json, ids: named, state, ...rest }) {
    if (yield* isFilter(named, { state }, rest)) {
      const { retryActionDeliveries } = yield* send(url, RETRY_ALL, { ...rest, state: asArgument(state) })
      return yield* printMany(json, "queued to run", retryActionDeliveries)
    }
    yield* each(json, "deliveries", named, (id) =>
      Effect.as(send(url, RETRY, { id: Option.some(id) }), { done: true, said: "waits for a run" }),
    )
  }),
).pipe(
  withHelp({
    summary: "Retries failed, parked or cancelled deliveries.",
    details: "Their count of attempts starts again.",
    examples: ["actions retry ID", "actions retry --state failed"],
  }),
)

const resolve = Command.make(
  "resolve",
  {
    id: Argument.String("ID").pipe(
      Argument.withDescription("The id of a delivery with code outcome_unknown. Check with its provider first."),
    ),
    done: Flag.Boolean("done").pipe(
      Flag.withDescription(
        "--done: the provider carried out the call; --no-done: it did not, so the call is sent again, under a new idempotency key.",
      ),
      Flag.optional,
    ),
    result: Flag.String("result").pipe(
      Flag.withDescription(
        "With --done: the provider's result, as JSON that fits the schema shown by actions list (default null).",
      ),
      Flag.optional,
    ),
    ...common,
  },
  Effect.fnUntraced(function* ({ url, json, id, done, result }) {
    if (Option.isNone(done)) {
      return yield* new CommandFailed({
        reason: "give the outcome of the call: --done (with its --result) or --no-done",
      })
    }
    if (!done.value && Option.isSome(result)) {
      return yield* new CommandFailed({
        reason: "--result requires --done: a call that was not carried out has no result",
      })
    }
    const parsed = Result.try(() => Option.map(result, (text) => JSON.parse(text) as unknown))
    if (Result.isFailure(parsed)) {
      return yield* new CommandFailed({
        reason: `--result is not JSON; quote it for the shell: --result '{"id": "7"}'`,
      })
    }
    yield* each(json, "deliveries", [id], () =>
      Effect.as(send(url, RESOLVE, { id: Option.some(id), done, result: parsed.success }), {
        done: true,
        said: "is resolved, and goes on",
      }),
    )
  }),
).pipe(
  withHelp({
    summary: "Records the outcome of a provider call, so that its delivery can continue.",
    examples: ["actions resolve ID --done", "actions resolve ID --no-done"],
  }),
)

const cancel = Command.make(
  "cancel",
  {
    ...filter,
    ids: ids("or use --action and --state to select many."),
    state: state(["waiting", "failed", "parked"], "With --action: selects its deliveries in this state."),
    code: onlyCode,
    first: limit,
    after,
    ...common,
  },
  Effect.fnUntraced(function* ({ url, json, ids: named, action, state, ...rest }) {
    if (yield* isFilter(named, { action, state }, rest)) {
      const variables = { ...rest, action, state: asArgument(state) }
      const { cancelActionDeliveries } = yield* send(url, CANCEL_ALL, variables)
      return yield* printMany(json, "cancelled", cancelActionDeliveries)
    }
    yield* each(json, "deliveries", named, (id) =>
      Effect.as(send(url, CANCEL, { id: Option.some(id) }), { done: true, said: "cancelled" }),
    )
  }),
).pipe(withHelp({ summary: "Cancels waiting, failed or parked deliveries.", examples: ["actions cancel ID"] }))

const dismiss = Command.make(
  "dismiss",
  {
    ids: Argument.String("ID").pipe(
      Argument.withDescription("Delivery ids or an action's name, as the fault names them."),
      Argument.variadic({ min: 1 }),
    ),
    ...common,
  },
  ({ url, json, ids: named }) =>
    each(json, "deliveries", named, (id) =>
      Effect.as(send(url, DISMISS, { id: Option.some(id) }), { done: true, said: "dismissed" }),
    ),
).pipe(
  withHelp({
    summary: "Clears an action's fault once you have dealt with it.",
    details: "Use it when the fault's remedy says to.",
    examples: ["actions dismiss ID"],
  }),
)

export const actions = Command.make("actions").pipe(
  Command.withDescription("Lists and repairs the deliveries to a program's actions."),
  Command.withSubcommands([list, retry, resolve, cancel, dismiss, repair, retire]),
)
