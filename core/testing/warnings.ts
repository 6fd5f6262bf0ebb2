import { Effect } from "effect"
import { CAUSES } from "../model/causes.ts"
import { currentTroubles, type Trouble } from "../plugin/trouble.ts"

/** Warns through the process, because tests often silence the log, and runners hide that of a test which passes. */
export const warn = (text: string): void => process.emitWarning(text, "BlockwatcherTestWarning")

/** The faults with which a delivery succeeds although its action is wrong. */
const OF_WRONG_ACTIONS = [
  "action_writes_outside",
  "action_write_in_doubt",
  "action_refusal_caught",
  "action_protection_ignored",
] as const

const warned = new WeakSet<Trouble>()

/** Warns once of each such fault. It fails no step, because a test of 0.9.0 may expect the fault. */
export const warnOfFaults = Effect.map(currentTroubles, (troubles) => {
  for (const trouble of troubles) {
    const cause = OF_WRONG_ACTIONS.find((one) => one === trouble.cause)
    if (cause === undefined || warned.has(trouble)) continue
    warned.add(trouble)
    const { text, remedy } = CAUSES[cause]
    const detail = trouble.detail === null ? "" : `: ${trouble.detail}`
    warn(`action ${trouble.labels["action"]} has the fault ${cause}: ${text}${detail}. ${remedy}`)
  }
})
