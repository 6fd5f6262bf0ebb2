/* What an operator does after a deploy: what a fault's remedy says for the case that the team intends, and nothing else. */
import { Effect } from "effect"
import { Actions, type Fault, faults } from "../../../../core/index.ts"
import type { Scene } from "../scene.ts"
import type { Team } from "./team.ts"

const commandFor = (verb: "retry" | "cancel", action: string, state: "failed" | "parked") =>
  `blockwatcher actions ${verb} --action ${action} --state ${state}`

const hasDuplicates = ({ remedy }: Fault) => remedy.includes("--code maybe_duplicate")

/** Whether a fault asks who should get an event, which a declaration would have told. */
export const asksForIntent = (fault: Fault): boolean => fault.cause === "action_missing" || hasDuplicates(fault)

export const describeFault = ({ cause, resource, text }: Fault): string => `the fault ${cause} of ${resource}: ${text}`

/** Reports each fault that asks for what the team has declared. */
export const checkNoFaultAsks = Effect.fnUntraced(function* ({ report }: Scene) {
  for (const fault of (yield* faults).filter(asksForIntent)) report(`needless: ${describeFault(fault)}`)
})

/** Follows the remedy of one fault. */
export const cleanUpAfterDeploy = Effect.fnUntraced(function* ({ log, reach }: Scene, team: Team, fault: Fault) {
  const actions = yield* Actions
  const { cause, remedy } = fault
  const action = fault.resource ?? ""
  const follows = (advice: string, situation: string) => {
    if (!remedy.includes(advice)) return false
    log(`the operator follows ${advice}, for ${describeFault(fault)}`)
    reach(situation)
    return true
  }

  if (cause === "action_missing" && team.dropped.has(action)) {
    if (follows(`blockwatcher actions retire ${action}`, "a dropped action that the operator retires"))
      yield* actions.retire(action, { force: true })
  } else if (asksForIntent(fault) && team.isRenamed(action) && !team.declaresLate) {
    if (!follows("formerly", "a former name that is declared late")) return
    team.declaresLate = true
    team.wantedRelease = "with former names"
  } else if (hasDuplicates(fault)) {
    const verb = team.matchedTwice.has(action) ? "cancel" : "retry"
    // The runtime cancels those between the names of one action.
    if (verb === "retry" && team.isRenamed(action)) return
    if (follows(commandFor(verb, action, "parked"), `possible duplicates to ${verb}`))
      yield* actions[`${verb}All`]({ action, states: ["parked"], code: "maybe_duplicate" })
  } else if (cause === "action_failed") {
    const { deliveries } = yield* actions.list({ action, state: "failed" })
    for (const { id, type, kind } of deliveries.filter(({ code }) => code === "unknown_action")) {
      if (team.dropped.has(type) && kind === "match") yield* actions.cancel(id)
      else if (follows(commandFor("retry", action, "failed"), "deliveries that have waited too long")) {
        if (team.matchedTwice.has(action)) team.wantedRelease ??= "with former monitors"
        yield* actions.retry(id)
      }
    }
  }
})
