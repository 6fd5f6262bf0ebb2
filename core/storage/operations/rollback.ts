import type { Cursor } from "../../model/cursor.ts"
import type { EventTerms } from "../events.ts"
import type { Read, Write } from "./effects.ts"
import type { Owner } from "./networks.ts"

/** What a network takes back, from its first durable step to its last. */
export interface Invalidation {
  /** The proven point: everything behind it is taken back. */
  readonly from: Cursor
  readonly cause: string
  /** Whether every match behind `from` has ended and its retractions stand in rows. */
  readonly retracted: boolean
}

/** An invalidation to record. With `moveStart`, a start after `from` moves back to it. */
export interface NewInvalidation extends Pick<Invalidation, "from" | "cause"> {
  readonly moveStart?: boolean
}

/** What one step of taking back wrote. */
export interface Retracted {
  /** Matches that ended in this step. */
  readonly matches: number
  /** Whether no match behind `from` is left; until then the step is to be repeated. */
  readonly done: boolean
  /** Feed items that were written: position after the step, and how many. */
  readonly feedPosition: number
  readonly shown: number
}

/** How an invalidation ended. */
export interface Rewound {
  /** Where the pipeline goes on from. */
  readonly to: Cursor | null
  /** False when `from` was not behind the checkpoint: all else was done, the checkpoint stayed. */
  readonly moved: boolean
  /**
   * Set when the journal does not reach back to `from`, so that matches may have been delivered of which no row was
   * left to retract: the highest primary that the checkpoint ever had, which it reaches back from.
   */
  readonly gap: number | null
}

export interface RollbackOperations {
  /**
   * The first step of taking back: records what is to be done, so that every later process finishes it. Where one is
   * recorded already, the lower `from` (with its cause) wins, and its retracting starts anew.
   */
  readonly invalidate: (owner: Owner, what: NewInvalidation) => Write<void>
  /** What is being taken back, or null. */
  readonly invalidation: (network: string) => Read<Invalidation | null>
  /**
   * The next step: ends up to `limit` matches behind `from`, in cursor order, in one transaction. Their rows that were
   * never attempted are cancelled, those offered are discarded, and each that may have been heard of (offered,
   * delivered, dead or discarded) gets a row of kind `retracted`, pending, without a slot; what the feed showed gets
   * its retraction there. Members of an emission lie where its newest member lies, and end together. Dead retractions behind `from` are owed again. Then,
   * within the same limit, hits of gates behind `from` are removed, and survivors of emissions that ended are held again if
   * they are of the monitor's present revision. To be repeated until `done`. With `terms` the retractions for the sink `actions`
   * are stored as delivered, each with an event for the actions that got that of the match.
   */
  readonly retract: (owner: Owner, limit: number, terms?: EventTerms) => Write<Retracted>
  /**
   * The last step: `minted` and checkpoint back to `from`, hashes and records behind it removed, `effectiveFrom` of monitors lowered
   * to it, the record removed; and what gates recorded since the steps is treated like what they found.
   * @param journalDepth how far behind the checkpoint rows are kept, in primaries
   */
  readonly rewind: (owner: Owner, journalDepth: number) => Write<Rewound>
}
