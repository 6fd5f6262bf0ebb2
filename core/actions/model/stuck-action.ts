/** An action that needs an operator, for example because it keeps failing. */
export interface StuckAction {
  readonly name: string
  readonly cause:
    | "action_blocks_skipped"
    | "action_matches_missed"
    | "action_failing"
    | "action_maybe_duplicate"
    | "action_missing"
    | "action_repeat_refused"
    | "action_writes_lost"
  readonly text: string
  readonly remedy: string
  /** How many parked deliveries it stands for, if any. */
  readonly parked?: number
  /** When the problem began, in ms since 1970, if that is known. */
  readonly since: number | null
}
