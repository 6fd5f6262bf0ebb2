import { Context, type Effect } from "effect"
import type { ChainDepth, Confirmations } from "../../model/confirmations.ts"
import type { Cursor } from "../../model/cursor.ts"
import type { PaymentDoubt } from "../../model/set-aside.ts"
import type { NewMatch } from "../../rules/gates/emission.ts"
import type { LedgerTerms } from "../../storage/operations/set-aside/screen.ts"
import type { UnconfirmedPayment, UnselectedPayment } from "../../storage/operations/set-aside/unconfirmed.ts"
import type { NetworkFault } from "../ownership/owned-network.ts"
import type { InterestVersions } from "./interest-versions.ts"
import type { CompiledMonitor, MatchReport } from "./matcher.ts"
import type { TrackedMonitor } from "./skipped.ts"
import type { Recipients } from "../../rules/gates/fold.ts"

/** What a pipeline needs to set payments aside. */
export interface PaymentJudge extends LedgerTerms {
  /**
   * Notes in the doubt of a match whether a monitor of another network on the chain gives the payment to a ledger.
   * @param includesOwnNetwork for old blocks, in which the matches of this network's other monitors may be pruned
   */
  readonly askOthers: <Match extends Pick<NewMatch, "monitor" | "cursor" | "time" | "payload" | "doubt">>(
    match: Match & Partial<Pick<NewMatch, "sinks">>,
    includesOwnNetwork?: boolean,
  ) => Effect.Effect<Match, NetworkFault>
  /** Those of these payments, which have waited for confirmations, that their monitor no longer selects. */
  readonly unselectedAmong: (
    payments: ReadonlyArray<UnconfirmedPayment>,
  ) => Effect.Effect<ReadonlyArray<UnselectedPayment>>
}

/** What a pipeline reads and reports about the monitors of its network. */
export class NetworkMonitors extends Context.Service<
  NetworkMonitors,
  Recipients & {
    readonly interests: InterestVersions
    /** The newest revision of an enabled monitor, which may not be among the interests yet. */
    readonly currentOf: (monitor: string) => CompiledMonitor | undefined
    /** The enabled monitors that wait for an extension, and so are not among the interests. */
    readonly suspended: () => ReadonlyArray<TrackedMonitor>
    /** The sinks for people. A pipeline that delivers nothing, such as that of a backtest, has none. */
    readonly destinations?: {
      readonly all: () => ReadonlyArray<string>
      /** Those that get notices. */
      readonly ofNotices: () => ReadonlyArray<string>
      /** Reports that notices may have been stored, so that they are sent. */
      readonly onNotices: () => void
    }
    /** The confirmations that a sink or an action waits for, or null if they are unknown. Of several, the strictest at `depth`. */
    readonly confirmationsOf: (recipient: string, depth?: ChainDepth) => Confirmations | null
    /** The confirmations that the network itself waits for, by its current definition. Null if they are unknown. */
    readonly networkWait: () => Confirmations | null
    /** Tells the ledgers among the sinks and actions. */
    readonly ledgers?: {
      /** Whether a recipient is of a kind that can keep a ledger, unlike a chat. */
      readonly mayKeep: (recipient: string) => boolean
      /** Whether a recipient gets the matches of an enabled payment monitor. */
      readonly getsPayments: (recipient: string) => boolean
    }
    /** A pipeline that delivers nothing, such as that of a backtest, has none, and stores all matches as they are. */
    readonly payments?: PaymentJudge
    /** Is told of each match with a doubt, if there are no `payments`. */
    readonly onDoubt?: ((matchId: string, doubt: PaymentDoubt) => void) | undefined
    /** For a new monitor of a watch, until it takes effect: the primary after which it must judge. */
    readonly sinceOf: (monitor: string) => number | undefined
    readonly isDerived?: (monitor: string) => boolean
    /** Whether the matches of a monitor tell that the control or code of a watched address has changed. */
    readonly revealsControl?: (monitor: string) => boolean
    /** The interval of a monitor's reminders in ms; null if it has none. It changes without a new revision. */
    readonly repeatOf: (monitor: string) => number | null
    /**
     * Whether a monitor has taken effect, which it does with its first batch. It is also true for a revision that was
     * edited or deleted, which waits for none.
     */
    readonly isEffective: (monitor: TrackedMonitor) => boolean
    /** The cursor after which a monitor sees events; null before its first batch, or if it was edited or deleted. */
    readonly effectiveFrom: (monitor: CompiledMonitor) => Cursor | null
    readonly onEffective: (monitor: TrackedMonitor, from: Cursor) => void
    /** Reports why a monitor has not taken effect yet. */
    readonly onWaiting: (monitor: CompiledMonitor, reason: string) => void
    /** Sets the monitor's error, or clears it with null. */
    readonly onPredicateFailure: (
      monitor: string,
      reason: string | null,
      failure?: MatchReport["failures"][number],
    ) => void
  }
>()("blockwatcher/NetworkMonitors") {}
