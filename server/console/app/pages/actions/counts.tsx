import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { Loaded } from "../../ui/loaded.tsx"
import { formatInteger } from "../../ui/values.tsx"
import type { State } from "./states.ts"

const ACTIONS = graphql(`
  query Actions {
    actions {
      name
      otherNames
      declared
      elsewhere
      retired
      retirable
      oldestWaitingSeconds
      eventTypes
      subscriptions {
        type
      }
      counts {
        state
        deliveries
      }
    }
  }
`)

export type Action = ResultOf<typeof ACTIONS>["actions"][number]

/** The actions, with the counts of their deliveries. */
export const useActions = () => useApi(ACTIONS, {}, { everyMs: 3_000 })

/** The number at which the server stops counting an action's deliveries in one state and store. */
const CAP = 10_000

/** How many deliveries these actions have in a state. The text ends in a plus sign if there may be more. */
export const countOf = (actions: ReadonlyArray<Action>, state: State) => {
  const parts = actions.flatMap(({ counts }) => counts).filter((one) => one.state === state)
  const count = parts.reduce((sum, { deliveries }) => sum + deliveries, 0)
  return { count, text: formatInteger(count) + (parts.some(({ deliveries }) => deliveries >= CAP) ? "+" : "") }
}

/** The number of deliveries that wait for any action. It stands for the backlog of the built-in sink. */
export const ActionsBacklog = () => (
  <Loaded query={useActions()}>
    {({ actions }) => {
      const { count, text } = countOf(actions, "WAITING")
      return count === 0 ? text : <Link href={paths.actions({ state: "waiting" })}>{text} waiting</Link>
    }}
  </Loaded>
)
