/* What is stored of a hold. `hold.ts` says what follows from it. Times are in ms since 1970. */

/** The causes, in the order in which an operator deals with them. */
export const HOLD_CAUSES = [
  "tables_replaced",
  "left_open",
  "event_store_replaced",
  "restored",
  "commits_lost",
  "new_database",
] as const

/** Why a hold has begun. */
export type HoldCause = (typeof HOLD_CAUSES)[number]

export interface HoldRecord {
  readonly cause: HoldCause
  readonly beganAt: number
  /** Since when records may be missing, or null if that is unknown. */
  readonly missingSince: number | null
  /** Set once a process has found payouts. It stays, so that deleting a ledger releases nothing. */
  readonly holdsPayouts: boolean
  readonly holdsNetworks: boolean
  /** Whether networks have read blocks after `missingSince` with lists that may lack addresses. */
  readonly hasReadOn: boolean
}

export interface StoredHolds {
  /** In the order of `HOLD_CAUSES`. */
  readonly records: ReadonlyArray<HoldRecord>
  /** The networks that were found to have a ledger while a record holds networks. */
  readonly heldNetworks: ReadonlyArray<string>
  /** The head that each network saw when it began to read again after a restore or failover. */
  readonly resumedHeads: ReadonlyMap<string, number>
}

/** Whether a restore or failover has started a generation, so that the database is known to have gone back. */
export const hasGoneBack = ({ cause }: Pick<HoldRecord, "cause">): boolean =>
  cause === "restored" || cause === "commits_lost"

export const isNewDatabase = ({ cause }: Pick<HoldRecord, "cause">): boolean => cause === "new_database"

/** Whether the database may be an old copy, which only the operator knows. */
export const mayBeCopy = (record: Pick<HoldRecord, "cause">): boolean => !hasGoneBack(record) && !isNewDatabase(record)
