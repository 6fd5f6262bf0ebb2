/* An operator or another program may change or delete an action's monitor at any time. That must not look like a quiet chain. */
import { Effect } from "effect"
import { firstFew } from "../../base/text.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import { makeTrouble } from "../../plugin/trouble.ts"
import { OUTBOX_SINK } from "../../storage/events.ts"
import type { Action } from "../define/action.ts"

/** Returns the sinks of a monitor, or undefined if there is no such monitor. */
type SinksOf = (monitor: string) => ReadonlyArray<string> | undefined

const problemsOf = (monitor: string, sinks: ReturnType<SinksOf>): ReadonlyArray<string> => {
  if (sinks === undefined) return [`monitor "${monitor}" does not exist`]
  return sinks.includes(OUTBOX_SINK) ? [] : [`monitor "${monitor}" does not send to the sink "${OUTBOX_SINK}"`]
}

const makeCheck = Effect.fnUntraced(function* ({ name, on }: Action, sinksOf: SinksOf) {
  const setTrouble = yield* makeTrouble({ action: name })
  let logged = new Set<string>()
  return Effect.gen(function* () {
    const problems = on.flatMap((one) => (one.kind === "match" ? problemsOf(one.monitor, sinksOf(one.monitor)) : []))
    setTrouble(problems.length === 0 ? null : "action_blind", firstFew(problems, 5))
    for (const problem of problems.filter((one) => !logged.has(one)))
      yield* Effect.logWarning(
        `action ${name} misses matches: ${problem}; put it with "${OUTBOX_SINK}" among its sinks`,
      )
    logged = new Set(problems)
  })
})

/**
 * Gives an action a trouble while one of its monitors is missing or does not reach the built-in sink. It checks until
 * the scope closes.
 */
export const watchForBlindActions = Effect.fnUntraced(function* (actions: ReadonlyArray<Action>, sinksOf: SinksOf) {
  if (actions.length === 0) return
  const checkAll = Effect.all(yield* Effect.forEach(actions, (action) => makeCheck(action, sinksOf)))
  yield* checkAll
  yield* Effect.forkScoped(backgroundJob("check the monitors of actions", checkAll, { before: "1 second" }))
})
