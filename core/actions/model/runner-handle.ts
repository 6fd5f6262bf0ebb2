import type { Effect } from "effect"

/** The handle through which others tell the runner that deliveries are due. */
export interface Runner {
  /** Checks for due deliveries now. */
  readonly wake: Effect.Effect<void>
  /** Checks at doubling intervals, for an event in a transaction of the program, whose commit the runner does not hear. */
  readonly expectCommit: Effect.Effect<void>
}
