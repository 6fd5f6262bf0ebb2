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
  /** Whether the action has no delivery of the missing match, so that nothing records whether it has ever run for it. */
  readonly isUndelivered?: boolean
}

/** The verdict on a credit that nothing proves or disproves. It is no difference, but fails the command. */
export interface Unchecked {
  readonly kind: "unchecked"
  readonly detail: string
}

/** The verdict on a payment that waits for an operator's decision, or that one has discarded. It is no difference. */
export interface SetAside {
  readonly kind: "set_aside" | "discarded"
  readonly detail: string
}

/** A `moved` payment belongs to the ledger of another list, which had its address at the time. */
export type Verdict = { readonly kind: "right" | "in_flight" | "moved" } | Unchecked | SetAside | Difference

/** A payment with its entry, or one of the two that lacks the other. */
export interface Judged<V = Verdict> {
  readonly payment?: Payment
  readonly entry?: Entry
  readonly verdict: V
  /** Whether the chain has paid it, if a check says so. Otherwise that holds for just what the backtest has found. */
  readonly isPaid?: boolean
  /** Why `--strict` could not check it against a receipt or a fresh trace, so that only the backtest shows its payment. */
  readonly unverified?: string
  /** Whether an operator has sent it after it was set aside, so that today's monitors need not match it. */
  readonly wasSent?: boolean
}

export const RIGHT: Verdict = { kind: "right" }
export const IN_FLIGHT: Verdict = { kind: "in_flight" }

export const undecided = (detail: string): Difference => ({ kind: "undecided", cause: "undecided", detail })

export const unchecked = (detail: string): Unchecked => ({ kind: "unchecked", detail })

export const countsAsPaid = ({ isPaid, payment, verdict }: Judged): boolean =>
  verdict.kind !== "moved" && (isPaid ?? payment !== undefined)

export const isUnchecked = (judged: Judged): judged is Judged<Unchecked> => judged.verdict.kind === "unchecked"

export const isSetAside = (judged: Judged): judged is Judged<SetAside> =>
  judged.verdict.kind === "set_aside" || judged.verdict.kind === "discarded"

export const differs = (judged: Judged): judged is Judged<Difference> => "cause" in judged.verdict
