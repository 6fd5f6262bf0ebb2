/* The built-in sink accepts every match at once, so pages show its actions in its place. */
import { capitalised } from "../../ui/badge.tsx"
import { type State, TONES } from "../actions/states.ts"

export interface ActionOutcome {
  readonly action: string
  readonly kind: "MATCH" | "RETRACTED"
  readonly state: State
}

/** Whether a delivery has a state of its own to show. The built-in sink has one only while it owes a retraction. */
export const showsSink = (delivery: {
  readonly actions: ReadonlyArray<unknown> | null
  readonly retraction: { readonly state: string } | null
}): boolean => delivery.actions === null || (delivery.retraction !== null && delivery.retraction.state !== "DELIVERED")

/** An action's name among the sinks, and its state, such as "Failed" or "Retraction failed". */
export const actionStateOf = ({ action, kind, state }: ActionOutcome) => ({
  sink: `actions/${action}`,
  tone: TONES[state],
  state: kind === "RETRACTED" ? `Retraction ${state.toLowerCase()}` : capitalised(state),
})
