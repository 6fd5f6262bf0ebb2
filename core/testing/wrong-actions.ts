import { Effect } from "effect"
import { CAUSES } from "../model/causes.ts"
import { currentTroubles, type Trouble } from "../plugin/trouble.ts"

/** The faults with which a delivery succeeds although its action is wrong. */
const OF_WRONG_ACTIONS = ["action_writes_outside", "action_write_in_doubt"] as const

const reported = new WeakSet<Trouble>()

/** Describes each such fault once, so that a test can go on after it. */
export const takeFaultsOfActions = Effect.map(currentTroubles, (troubles) =>
  troubles.flatMap((trouble) => {
    const cause = OF_WRONG_ACTIONS.find((one) => one === trouble.cause)
    if (cause === undefined || reported.has(trouble)) return []
    reported.add(trouble)
    const { text, remedy } = CAUSES[cause]
    const detail = trouble.detail === null ? "" : `: ${trouble.detail}`
    return `action ${trouble.labels["action"]} has the fault ${cause}: ${text}${detail}. ${remedy}`
  }),
)
