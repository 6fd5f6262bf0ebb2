/** An action that needs an operator, for example because it keeps failing. */
export interface StuckAction {
  readonly name: string
  readonly cause:
    | "action_blocks_skipped"
    | "action_matches_missed"
    | "action_failing"
    | "action_keys_elsewhere"
    | "action_maybe_duplicate"
    | "action_missing"
    | "action_repeat_refused"
    | "action_writes_lost"
    | "on_hold"
  readonly text: string
  readonly remedy: string
  /** How many parked deliveries it stands for, if any. */
  readonly parked?: number
  /** How many failed deliveries it stands for, if any. */
  readonly failed?: number
  /** When the problem began, in ms since 1970, if that is known. */
  readonly since: number | null
}

/** Adds a warning to the remedies of an action that has several losses, because one `dismiss` ends them all. */
export const warnOfSharedDismissal = (losses: ReadonlyArray<StuckAction>): ReadonlyArray<StuckAction> =>
  losses.map((loss) => {
    const others = losses.filter((other) => other !== loss && other.name === loss.name).map(({ cause }) => cause)
    if (others.length === 0) return loss
    return {
      ...loss,
      remedy: `${loss.remedy} Before you dismiss the action, also mend ${others.join(" and ")}, which can end with it.`,
    }
  })
