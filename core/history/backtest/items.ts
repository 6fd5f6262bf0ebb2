import type { MatchView } from "../../definitions/views.ts"
import type { MonitorTest } from "../../model/monitor-test.ts"
import type { MonitorDefinition } from "../../model/resource.ts"
import type { MemberValues } from "../values/describe.ts"

/** The `resource` of a refusal that is about the range, not the monitor. */
export const RANGE = "the range"

/** What a backtest reports, in the order of the chain. The first and the last item are a `BacktestProgress`. */
export type BacktestItem = BacktestMatch | BacktestSkipped | BacktestProgress

interface Scanned {
  /** How many primaries (blocks) were read or skipped so far. */
  readonly scanned: number
}

/** A match that a backtest found in past blocks. It is neither stored nor sent to a sink. */
export interface BacktestMatch extends Scanned {
  readonly _tag: "BacktestMatch"
  readonly match: MatchView
  /** The definition that was tested. */
  readonly definition: MonitorDefinition
  /** The canonical JSON of the match, as sinks get it. */
  readonly payload: string
  /** Shared by matches that passed a gate together. They follow each other, with no other item in between. */
  readonly emission: string | null
  /** The hash of the match's primary; null if the source tells none. */
  readonly hash: string | null
}

/** Primaries whose events could not be read, so that matches may be missing. */
export interface BacktestSkipped extends Scanned {
  readonly _tag: "BacktestSkipped"
  /** The monitor that lacks these primaries, or null if all monitors do. */
  readonly monitor: string | null
  readonly from: number
  readonly to: number
  /** How many of the primaries `from` to `to` it concerns. */
  readonly count: number
  readonly reason: string
}

/**
 * The totals of all monitors so far. Every match that a primary before `from + scanned` completes has been reported.
 */
export interface BacktestProgress extends Scanned {
  readonly _tag: "BacktestProgress"
  readonly from: number
  readonly to: number
  readonly total: number
  /** The times of `from` and `to` in ms since 1970; null if the source cannot tell. */
  readonly fromTime: number | null
  readonly toTime: number | null
  readonly events: number
  readonly hits: number
  readonly matches: number
  /** Events on which a predicate or a gate failed. */
  readonly failures: number
  /** The first few reasons why the result may not be what was meant, such as those of the failures. */
  readonly problems: ReadonlyArray<string>
  /** Set if the range starts later than was asked, because no node served the primary before. */
  readonly isCut?: true
  /** The failure of the source that is being retried. */
  readonly waitingFor: string | null
  /** In the last item: the numbers in the samples, if there were any. */
  readonly values?: ReadonlyArray<MemberValues>
  /** With `saveTest`, in the last item: one for each monitor. */
  readonly tests?: ReadonlyArray<SavedTest>
}

/** The options of `Resources.backtest`. */
export interface BacktestOptions {
  /** Also makes a test for `blockwatcher test` of what each monitor has seen. */
  readonly saveTest?: boolean
  /**
   * Which members of lists count, in place of today's: those at each block, or all that a list ever had. A change with
   * `afterHead` keeps its boundary in both cases. A monitor with a gate always uses today's members.
   * These are the members on the network's fork, so the range also counts as skipped if the node lags or serves another.
   */
  readonly lists?: "then" | "ever"
  /** Reads as a recheck does, which on an EVM chain compares the logs with the receipts. */
  readonly thorough?: boolean
  /** Adds `payment` to the `include` of each selector that can have it. */
  readonly payments?: boolean
}

/** The test that a backtest with `saveTest` made from the events of one monitor. */
export interface SavedTest {
  readonly test: MonitorTest | null
  /** Why there is no test, or why the test ends before the last block. */
  readonly problem: string | null
}
