/* Refuses the unknown options that no constructor sees: those of copies and hand-written parts, and of a run's calls. */
import { Effect, Record } from "effect"
import { under } from "../model/problem.ts"
import { type OptionKeys, unknownOptions, unlessUnknownOptions } from "../plugin/config/unknown-options.ts"
import { type Action, ACTION_KEYS } from "./define/action.ts"
import { CLIENT_OPTIONS, type DatabaseClient } from "./define/database-client.ts"
import type { UntypedCalls } from "./define/handlers.ts"
import { RUN_EMIT_OPTIONS } from "./emit/emit.ts"
import { DefinitionInvalid } from "./error.ts"
import { OPERATION_KEYS } from "./provider/operation.ts"

const ACTION: OptionKeys<Action> = { ...ACTION_KEYS, standing: false, omitsConfirmations: false }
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

/** Refuses an action with an unknown key, as `{ ...credit, confirmation: 12 }` has. */
export const checkOptions = (action: Action): Effect.Effect<void, DefinitionInvalid> => {
  const problems = [
    ...unknownOptions(action, ACTION),
    ...under("client", unknownOptions(action.client, CLIENT)),
    ...Object.entries(action.calls).flatMap(([name, one]) =>
      under(`calls.${name}`, unknownOptions(one, OPERATION_KEYS)),
    ),
  ]
  if (problems.length === 0) return Effect.void
  return Effect.fail(new DefinitionInvalid({ what: `action "${action.name}"`, problems }))
}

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
