/* The request and the result of `reconcile`. `--json` prints the `Report`. */
import type { BacktestRange } from "../../../../core/history/backtest/for-server.ts"
import type { NamedColumns } from "./rows/columns.ts"

export interface Request {
  readonly network: string
  readonly ledger: { readonly kind: "action" | "sink"; readonly name: string }
  /** The file with the ledger's rows. Without one, the matches that the action has applied are compared. */
  readonly rows: string | null
  /** The headings of that file which are not the usual ones. */
  readonly columns?: NamedColumns
  readonly range: BacktestRange
  readonly graceMs: number
  readonly receipts: boolean
  /** Whether a report is clean only if everything was compared. */
  readonly strict?: boolean
  /** Whether the printed commands need `--url`. */
  readonly namesServer?: boolean
}

/** The blocks `from` to `to`, both included. */
export interface Blocks {
  readonly from: number
  readonly to: number
}

export interface Unread extends Blocks {
  readonly reason: string
}

/** What decides the remedy of a finding. `remedies.ts` explains each. */
export type Cause =
  | "dead_retraction"
  | "not_reverted"
  | "cannot_revert"
  | "orphaned_row"
  | "disproved"
  | "dead_letter"
  | "failed"
  | "parked"
  | "omitted"
  | "not_applied"
  | "not_sent"
  | "unlisted"
  | "before_first_credit"
  | "cannot_resend"
  | "dropped"
  | "doubled"
  | "wrong"
  | "undecided"

export interface Finding {
  readonly kind: "missing" | "orphaned" | "doubled" | "wrong" | "undecided"
  readonly cause: Cause
  /** The row's id. Without a row it is the payment's, or the match's if the monitor reports no payments. */
  readonly id: string
  readonly match: string | null
  readonly block: number | null
  readonly address: string | null
  /** The token's address, null for the coin, or `unknown`. */
  readonly asset: string | null
  readonly amount: string | null
  readonly detail: string | null
}

/** A credit that today's monitors do not match, and whose payment the nodes could not check. */
export type UncheckedCredit = Omit<Finding, "kind" | "cause">

/** A payment that waits for an operator's decision, or that one has discarded. The ledger rightly lacks it. */
export interface SetAsidePayment extends UncheckedCredit {
  readonly kind: "set_aside" | "discarded"
}

export interface Remedy {
  readonly cause: Cause
  readonly advice: string
  /** The commands to run, in order. There are none if only the ledger's owner can correct it. */
  readonly commands: ReadonlyArray<string>
}

/** The sums of one asset, in its smallest unit. In a sound ledger without unchecked credits, `chain` is the sum of the others. */
export interface Total extends Readonly<Record<"chain" | "inFlight", string>> {
  readonly asset: string | null
  /** The ledger's sum, or null if a row of this asset has no amount. */
  readonly ledger: string | null
  /** The sum of the payments that are set aside or discarded, if it is not 0. */
  readonly setAside?: string
}

export interface Report extends Blocks {
  readonly network: string
  /** Whether the whole range was read, all that was given was compared, and nothing differs or is undecided. */
  readonly clean: boolean
  /** How many payments the chain has in the range. */
  readonly payments: number
  /** How many credits and reverts are still on their way, and so were not compared. */
  readonly inFlight: number
  readonly totals: ReadonlyArray<Total>
  readonly findings: ReadonlyArray<Finding>
  /** The credits that count in no total of the chain. */
  readonly unchecked: ReadonlyArray<UncheckedCredit>
  readonly setAside: ReadonlyArray<SetAsidePayment>
  readonly remedies: ReadonlyArray<Remedy>
  readonly unread: ReadonlyArray<Unread>
  readonly notes: ReadonlyArray<string>
  /** Set if the file of rows has left out a column that would have been compared. */
  readonly omitsColumns?: boolean
}
