/* Refuses the unknown options that no constructor sees: those of copies and hand-written parts, and of a run's calls. */
import { Effect, Record } from "effect"
import { type Problem, under } from "../model/problem.ts"
import { type OptionKeys, unknownOptions, unlessUnknownOptions } from "../plugin/config/unknown-options.ts"
import type { ActionSettings, ActionsOptions } from "./actions.ts"
import { type Action, ACTION_KEYS } from "./define/action.ts"
import { CLIENT_OPTIONS, type DatabaseClient } from "./define/database-client.ts"
import type { UntypedCalls } from "./define/handlers.ts"
import { RUN_EMIT_OPTIONS } from "./emit/emit.ts"
import { DefinitionInvalid } from "./error.ts"
import { OPERATION_KEYS } from "./provider/operation.ts"

const LAYER: OptionKeys<ActionsOptions<Action>> = { actions: true, settings: true, service: true, retired: true }
const SETTINGS: OptionKeys<ActionSettings> = {
  concurrency: true,
  drainTimeoutMs: true,
  retentionMs: true,
  unknownTimeoutMs: true,
}
const ACTION: OptionKeys<Action> = { ...ACTION_KEYS, standing: false, omitsConfirmations: false }
const CLIENT: OptionKeys<DatabaseClient> = {
  ...CLIENT_OPTIONS,
  transaction: true,
  query: true,
  isContextual: false,
  schemaTool: false,
  neverFallsBack: false,
  flushRun: false,
  manager: false,
  findLeavingModel: false,
}

const refuse = (what: string, problems: ReadonlyArray<Problem>) =>
  problems.length === 0 ? Effect.void : Effect.fail(new DefinitionInvalid({ what, problems }))

/** Refuses an action with an unknown key, as `{ ...credit, confirmation: 12 }` has. */
const checkAction = (action: Action) =>
  refuse(`action "${action.name}"`, [
    ...unknownOptions(action, ACTION),
    ...under("client", unknownOptions(action.client, CLIENT)),
    ...Object.entries(action.calls).flatMap(([name, one]) =>
      under(`calls.${name}`, unknownOptions(one, OPERATION_KEYS)),
    ),
  ])

/** Refuses the unknown options of `Actions.layer` and of its actions. */
export const checkOptions = Effect.fnUntraced(function* (options: ActionsOptions<Action>) {
  yield* refuse("the argument of Actions.layer", [
    ...unknownOptions(options, LAYER),
    ...under("settings", unknownOptions(options.settings, SETTINGS)),
  ])
  yield* Effect.forEach(options.actions, checkAction)
})

/** Copies an action, whose runs then fail if an emit or a call has an unknown option. */
export const checkingRuns = (action: Action): Action => ({
  ...action,
  run: (context) =>
    action.run({
      ...context,
      emit: (type, payload, options) =>
        unlessUnknownOptions("emit", options, RUN_EMIT_OPTIONS, () => context.emit(type, payload, options)),
      calls: Record.map(
        context.calls as UntypedCalls,
        (call, name) => (input: unknown, options?: unknown) =>
          unlessUnknownOptions(`calls.${name}`, options, {}, () => call(input)),
      ),
    }),
})
