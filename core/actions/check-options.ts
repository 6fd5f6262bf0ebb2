/* Reports the unknown options of actions and their parts at the start, and those of emits, calls and commands at each use. */
import { Effect, Record } from "effect"
import {
  notedOn,
  type OptionKeys,
  type ReportOptions,
  type UnknownOption,
  unknownOptions,
} from "../plugin/config/unknown-options.ts"
import type { Actions, ActionSettings, ActionsOptions } from "./actions.ts"
import { type Action, ACTION_KEYS } from "./define/action.ts"
import type { RunEmitOptions, Subscription } from "./define/context.ts"
import { CLIENT_OPTIONS, type DatabaseClient } from "./define/database-client.ts"
import type { EventType } from "./define/event-type.ts"
import type { UntypedCalls } from "./define/handlers.ts"
import type { Operation } from "./define/provider.ts"
import type { EmitOptions } from "./emit/emit.ts"
import type { DeliveriesFilter, DeliveriesRequest, ManyRequest } from "./operate/views.ts"
import { SHARED_OPERATION_KEYS } from "./provider/operation.ts"

const OPERATION: OptionKeys<Operation> = { ...SHARED_OPERATION_KEYS, refusal: true, call: true }
const EVENT_TYPE: OptionKeys<EventType> = { kind: false, name: true, version: true, schema: true }
const CLIENT: OptionKeys<DatabaseClient> = {
  ...CLIENT_OPTIONS,
  transaction: true,
  query: true,
  isContextual: false,
  schemaTool: false,
  neverFallsBack: false,
  flushRun: false,
  findLeavingModel: false,
}
const SETTINGS: OptionKeys<ActionSettings> = {
  concurrency: true,
  drainTimeoutMs: true,
  retentionMs: true,
  unknownTimeoutMs: true,
}
const RUN_EMIT: OptionKeys<RunEmitOptions> = { key: true, samePayload: true, tenant: true }
const EMIT: OptionKeys<EmitOptions> = { ...RUN_EMIT, em: true, client: true, tx: true, traceparent: true }
const FILTER: OptionKeys<DeliveriesFilter> = { state: true, action: true, store: true, matchId: true }
const PAGE: OptionKeys<DeliveriesRequest> = { ...FILTER, states: true, after: true, limit: true, newestFirst: true }
const MANY: OptionKeys<ManyRequest<never>> = {
  states: true,
  action: true,
  code: true,
  store: true,
  after: true,
  limit: true,
}

const ofSubscription = (one: Subscription) =>
  one.kind === "event" ? unknownOptions(`event type ${one.name}`, one, EVENT_TYPE) : notedOn(one)

const ofClient = (client: DatabaseClient | undefined) => unknownOptions("a client", client, CLIENT)

/** The unknown options of `Actions.layer`, of its actions, and of all that they declare. */
export const unknownActionOptions = (options: ActionsOptions<Action>): ReadonlyArray<UnknownOption> => [
  ...unknownOptions<typeof options>("Actions.layer", options, {
    actions: true,
    settings: true,
    service: true,
    retired: true,
  }),
  ...unknownOptions("the settings of Actions.layer", options.settings, SETTINGS),
  ...options.actions.flatMap((action) => [
    ...unknownOptions<Action>(`action ${action.name}`, action, {
      ...ACTION_KEYS,
      standing: false,
      omitsConfirmations: false,
    }),
    ...action.on.flatMap(ofSubscription),
    ...Object.values(action.calls).flatMap((one) => unknownOptions(`operation ${one.name}`, one, OPERATION)),
    ...ofClient(action.client),
  ]),
]

/** Wraps a function so that it first reports what `find` says of its arguments. */
const checking =
  <Args extends ReadonlyArray<unknown>, A, E, R>(
    report: ReportOptions,
    run: (...values: Args) => Effect.Effect<A, E, R>,
    find: (...values: NoInfer<Args>) => ReadonlyArray<UnknownOption>,
  ) =>
  (...values: Args): Effect.Effect<A, E, R> => {
    const unknown = find(...values)
    return unknown.length === 0 ? run(...values) : Effect.andThen(report(unknown), run(...values))
  }

/** Copies an action, whose runs then report the unknown options of their emits and calls. */
export const checkingRuns = (report: ReportOptions, action: Action): Action => ({
  ...action,
  run: (context) =>
    action.run({
      ...context,
      emit: checking(report, context.emit<string, any>, (type, _, options?) => [
        ...ofSubscription(type),
        ...unknownOptions(`an emit of ${type.name} in action ${action.name}`, options, RUN_EMIT),
      ]),
      calls: Record.map(context.calls as UntypedCalls, (call, name) =>
        checking(report, call, (_, options?) => unknownOptions(`call ${name} in action ${action.name}`, options, {})),
      ),
    }),
})

/** Copies the service, whose operations then report their unknown options. */
export const checkingService = (report: ReportOptions, service: Actions["Service"]): Actions["Service"] => ({
  ...service,
  emit: checking(report, service.emit<string, any>, (type, _, options?) => [
    ...ofSubscription(type),
    ...unknownOptions(`an emit of ${type.name}`, options, EMIT),
    ...ofClient(options?.client),
  ]),
  list: checking(report, service.list, (request?) => unknownOptions("a list of deliveries", request, PAGE)),
  count: checking(report, service.count, (filter?) => unknownOptions("a count of deliveries", filter, FILTER)),
  retryAll: checking(report, service.retryAll, (request) => unknownOptions("retryAll", request, MANY)),
  cancelAll: checking(report, service.cancelAll, (request) => unknownOptions("cancelAll", request, MANY)),
})
