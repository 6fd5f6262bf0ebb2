import type { Code } from "../store/deliveries.ts"

/**
 * Ends a run regardless of the action's result: the delivery is parked, a later run has begun, or a call could not be
 * recorded.
 */
export type Verdict =
  | { readonly kind: "park"; readonly code: Code; readonly reason: string; readonly reader: number | null }
  | { readonly kind: "overtaken" }
  | { readonly kind: "unstored"; readonly reason: string }

/** Stops an action after a verdict. Catching it does not change the verdict. */
export class RunStopped extends Error {
  override readonly name = "RunStopped"
}
