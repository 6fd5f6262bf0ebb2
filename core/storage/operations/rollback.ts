import type { Cursor } from "../../model/cursor.ts"
import type { EventTerms } from "../events.ts"
import type { Read, Write } from "./effects.ts"
import type { Owner, RolledBack } from "../network-row.ts"

/** A pending invalidation. It is stored from the first step of the rollback to the last. */
export interface Invalidation {
  /** The last valid cursor. Everything after it is rolled back. */
  readonly from: Cursor
  readonly cause: string
  /** Whether the retractions of all matches after `from` are stored. */
  readonly retracted: boolean
}

/** An invalidation to record. With `moveStart`, a start after `from` moves back to it. */
export interface NewInvalidation extends Pick<Invalidation, "from" | "cause"> {
  readonly moveStart?: boolean
}

/** The result of one retraction step. */
export interface Retracted {
  /** The number of matches that this step retracted. */
  readonly matches: number
  /** Whether no match after `from` is left. Repeat the step until it is true. */
  readonly done: boolean
  /** The feed position after the step. `shown` is the number of new feed items. */
  readonly feedPosition: number
  readonly shown: number
}

export interface RollbackOperations {
  /**
   * Rollback step 1: stores the invalidation, so that any later owner finishes it. If one is already stored, the lower
   * `from` and its cause win. A lower `from` restarts the retraction steps.
   */
  readonly invalidate: (owner: Owner, what: NewInvalidation) => Write<void>
  /** The pending invalidation, or null. */
  readonly invalidation: (network: string) => Read<Invalidation | null>
  /**
   * Rollback step 2: retracts up to `limit` matches after `from`, in cursor order, in one transaction. Repeat it until
   * `done`.
   *
   * Pending deliveries are cancelled and offered ones are discarded. Each sink that may have received the match
   * (offered, delivered, dead or discarded) gets a pending retraction, which does not delay the checkpoint. A match in
   * the feed gets a retraction there. An emission is retracted as a whole if its newest member is after `from`.
   *
   * Within the same limit, dead retractions after `from` are requeued and gate hits after `from` are removed. The
   * remaining hits of retracted emissions are held again if they belong to the monitor's current revision.
   *
   * With `terms`, retractions for the outbox sink are stored as delivered, each with an event for the actions that
   * received the match.
   */
  readonly retract: (owner: Owner, limit: number, terms?: EventTerms) => Write<Retracted>
  /**
   * Rollback step 3: moves `minted`, the checkpoint and the monitors' `effectiveFrom` back to `from`. Removes the
   * anchors and records after it, rolls back gate hits that were stored since step 2, and deletes the invalidation.
   * @param journalDepth how many primaries before the checkpoint rows are kept
   */
  readonly rewind: (owner: Owner, journalDepth: number) => Write<RolledBack>
}
