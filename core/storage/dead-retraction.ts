/** A retraction that is a dead letter. */
export interface DeadRetraction {
  readonly seq: number
  /** Its sequence number among the dead letters. */
  readonly died: number
  readonly matchId: string
  readonly life: number
  readonly reason: string
  /**
   * Whether the match is canonical again in a later life, which has the same id at the receiver.
   *
   * - `none`: it is not.
   * - `unsent`: it is, and no attempt to deliver that life to this sink is recorded.
   * - `sent`: it is, and the receiver may have that life.
   * - `unknown`: the rows needed to decide may have been pruned.
   */
  readonly laterLife: "none" | "unsent" | "sent" | "unknown"
}

/** In the order of the columns that both databases select. */
export type DeadRetractionTuple = readonly [
  seq: number,
  died: number,
  matchId: string,
  life: number,
  reason: string | null,
  /** Null without a canonical later life. */
  laterLife: "unsent" | "sent" | null,
  mayBePruned: number,
]

export const toDeadRetraction = (tuple: DeadRetractionTuple): DeadRetraction => {
  const [seq, died, matchId, life, reason, later, mayBePruned] = tuple
  const laterLife = later !== "sent" && mayBePruned === 1 ? "unknown" : (later ?? "none")
  return { seq, died, matchId, life, reason: reason ?? "", laterLife }
}
