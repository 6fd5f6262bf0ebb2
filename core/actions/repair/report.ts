/** The options of `Actions.repair`. */
export interface RepairOptions {
  /** The ids of the matches or payments to repair. Without any, it repairs what a restore of the program's database has undone. */
  readonly matches?: ReadonlyArray<string>
  /** Only reports what the repair would do. */
  readonly dryRun?: boolean
  /**
   * Says that you have corrected your own tables for these matches. The repair records that, and runs nothing. It reverses
   * a match whose block stands only if the chain disproves its payment, or the block lacks its transaction.
   */
  readonly byHand?: boolean
}

/** What a repair does about one match. To `record` is to change only blockwatcher's records. */
export interface RepairedMatch {
  readonly match: string
  readonly step: "apply" | "revert" | "record" | "none"
  readonly reason: string
}

/** What a repair has begun, or would do. */
export interface RepairReport {
  readonly applied: number
  readonly reverted: number
  readonly recorded: number
  /** The first thousand matches. */
  readonly matches: ReadonlyArray<RepairedMatch>
  /** How many deliveries of the action's repairs have not succeeded yet. */
  readonly unfinished: number
  readonly warnings: ReadonlyArray<string>
}
