/* What an operator does after a rolling deploy. A delivery that could be a duplicate is touched only as a fault says. */
import { Effect } from "effect"
import { Actions, faults } from "../../../../core/index.ts"
import type { Scene } from "../scene.ts"
import { RENAMED } from "./actions.ts"
import type { Rollout } from "./deploys.ts"

const cancelDropped = Effect.fnUntraced(function* ({ dropped }: Rollout) {
  const { list, cancel } = yield* Actions
  for (const state of dropped.size === 0 ? [] : (["waiting", "failed"] as const)) {
    for (const { id, action, type, kind } of (yield* list({ state })).deliveries)
      if (dropped.has(action) || (dropped.has(type) && kind === "match")) yield* cancel(id)
  }
})

/** Whether a fault tells of work that only a former name of an action or monitor can finish. */
const missesFormerName = Effect.gen(function* () {
  const { list } = yield* Actions
  for (const { cause, resource: action } of yield* faults) {
    if (cause === "confirmations_unknown") return true
    if (action === null || (cause !== "action_failed" && cause !== "action_parked")) continue
    const { deliveries } = yield* list({ action, state: cause === "action_failed" ? "failed" : "parked" })
    if (
      deliveries.some(
        ({ code }) => code === "unknown_action" || (code === "outcome_unknown" && action.endsWith(RENAMED)),
      )
    )
      return true
  }
  return false
})

export const cleanUpAfterDeploys = Effect.fnUntraced(function* ({ log, reach, report }: Scene, rollout: Rollout) {
  yield* cancelDropped(rollout)
  if (rollout.formerName === "may be missed" && (yield* missesFormerName)) rollout.formerName = "missed"
  const actions = yield* Actions
  const { deliveries } = yield* actions.list({ state: "parked", limit: 1000 })
  // The commands take all parked deliveries of an action, so those with other causes are decided first.
  if (deliveries.length === 0 || deliveries.some(({ code }) => code !== "maybe_duplicate")) return
  const remedies = (yield* faults).map(({ remedy }) => remedy)
  for (const [action, parked] of Map.groupBy(deliveries, (delivery) => delivery.action)) {
    const decision = rollout.duplicates.get(action)
    if (decision === undefined) report(`${parked[0]!.type} is parked for ${action}, although it can double nothing`)
    const command = `blockwatcher actions ${decision ?? "retry"} --action ${action} --state parked`
    if (!remedies.some((remedy) => remedy.includes(command))) continue
    log(`the operator runs ${command}`)
    reach(`possible duplicates to ${decision}`)
    yield* actions[decision === "cancel" ? "cancelAll" : "retryAll"]({ action, states: ["parked"] })
  }
})
