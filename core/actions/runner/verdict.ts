import type { RecordedCall } from "../store/calls.ts"
import type { Code } from "../store/deliveries.ts"
import type { JobResult } from "./result.ts"

/**
 * A decision that ends a run regardless of the action's result: the delivery is parked, a later run has begun, or the
 * run counts as a failed attempt.
 */
export type RunVerdict = Extract<JobResult, { readonly kind: "park" | "overtaken" | "retry" }>

const parked = (code: Code, reason: string): RunVerdict => ({ kind: "park", code, reason, reader: null })

export const unknownOutcome = ({ operation }: RecordedCall, detail?: string): RunVerdict =>
  parked(
    "outcome_unknown",
    `call ${operation} was sent, and its outcome is unknown; check with the provider, then resolve it as done or not done` +
      (detail === undefined ? "" : ` (${detail})`),
  )

export const diverged = (reason: string): RunVerdict => parked("call_diverged", reason)

export const unhandledRefusal = (operation: string, detail: string): RunVerdict =>
  parked(
    "call_refused",
    `the action did not handle the refusal of call ${operation}; fix the cause and retry, or cancel (${detail})`,
  )

/** Stops an action after a verdict. Catching it does not change the verdict. */
export class RunStopped extends Error {
  override readonly name = "RunStopped"
}
