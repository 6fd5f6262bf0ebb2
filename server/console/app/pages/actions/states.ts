import { capitalised, type Tone } from "../../ui/badge.tsx"

/** The tone of each state of a delivery to an action. The states that need an operator come first. */
export const TONES = {
  PARKED: "bad",
  FAILED: "bad",
  WAITING: "warning",
  RUNNING: "neutral",
  SUCCEEDED: "good",
  CANCELLED: "neutral",
} as const satisfies Record<string, Tone>

export type State = keyof typeof TONES

export const STATES = Object.keys(TONES) as ReadonlyArray<State>

/** A delivery's state as the properties of a `Badge` or `Status`. */
export const deliveryState = (state: State) => ({ tone: TONES[state], children: capitalised(state) })
