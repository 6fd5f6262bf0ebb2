import type { Cursor } from "../../../model/cursor.ts"
import type { NetworkStatus } from "../../../flow/ownership/status.ts"
import type { Lateness } from "./judge.ts"
import type { SourceReports } from "./reports.ts"

/** What a network's owner reports about its lag. */
export interface LagActivity {
  /** Set if the head that is shown is not the chain's, so that no lag in blocks follows from it. */
  readonly isHeadStale: boolean
  /** The lag in the chain's time. If the nodes are behind the chain, it includes the age of their newest block. */
  readonly lagSeconds: number | null
  readonly isLate: boolean
}

export const lagInBlocks = (head: Cursor | null, checkpoint: Cursor | undefined, isHeadStale: boolean): number | null =>
  isHeadStale || head === null || checkpoint === undefined ? null : Math.max(0, head.primary - checkpoint.primary)

export const lagActivity = (
  status: NetworkStatus,
  reports: SourceReports | undefined,
  lateness: Lateness | null,
  checkpoint: Cursor | undefined,
): LagActivity => {
  const isUnanswered = (status.source !== null && !reports?.isAnswered) || lateness?.cause === "source_stalled"
  const ms = isUnanswered || status.head === null ? null : checkpoint && reports?.msBehind(checkpoint.primary)
  return {
    isHeadStale: isUnanswered || lateness?.cause === "head_old",
    lagSeconds: ms == null ? null : Math.round((ms + (lateness?.headAgeMs ?? 0)) / 1000),
    isLate: lateness !== null,
  }
}
