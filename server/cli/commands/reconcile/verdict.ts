import type { Found } from "./chain.ts"
import type { Entry } from "./ledger.ts"
import type { Payment } from "./pairing.ts"
import type { Cause, Finding } from "./report.ts"

export interface Difference {
  readonly kind: Finding["kind"]
  readonly cause: Cause
  readonly detail?: string
  /** The id that the remedy's command takes: that of a match, a delivery or a dead letter. */
  readonly target?: string
  /** The match that a backfill or recheck must find. */
  readonly toFind?: Found
}

export type Verdict = { readonly kind: "right" | "in_flight" } | Difference

/** A payment with its entry, or one of the two that lacks the other. */
export interface Judged<V = Verdict> {
  readonly payment?: Payment
  readonly entry?: Entry
  readonly verdict: V
}

export const RIGHT: Verdict = { kind: "right" }
export const IN_FLIGHT: Verdict = { kind: "in_flight" }

export const undecided = (detail: string): Difference => ({ kind: "undecided", cause: "undecided", detail })

export const differs = (judged: Judged): judged is Judged<Difference> => "cause" in judged.verdict
