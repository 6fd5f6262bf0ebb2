/** One or more ranges of blocks that a network has left unread, which are reported as one fault. */
export interface NetworkGap {
  /** An id that stays the same while a recheck narrows the gaps. Null for those that are too old to be a fault. */
  readonly id: string | null
  readonly from: number
  readonly to: number
  readonly text: string
  /** In ms since 1970. */
  readonly since: number
  /** How many of the gaps are only minutes old. */
  readonly recent: number
}

/** The id of the gaps whose events are read, and which only lack their samples. */
export const UNSAMPLED = "unsampled"

export const countRecent = (gaps: ReadonlyArray<NetworkGap>): number =>
  gaps.reduce((sum, { recent }) => sum + recent, 0)
