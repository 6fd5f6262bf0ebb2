/*
 * Finds the ledgers whose records of credits go back in a new generation. By default those records are in blockwatcher's
 * database. If the program's own tables still have the later credits, the rescan then makes them again.
 */
import type { Native } from "../sqlite/native.ts"
import { continuesBackup, wasRestoredSince } from "./lineage.ts"
import { column } from "./sqlite-file.ts"

export interface LostCreditRecords {
  /** The actions that may have credited more than the backup knows. */
  readonly actions: ReadonlyArray<string>
  /** Whether the replaced database has such records, so that restoring its copy brings them back. */
  readonly areInReplaced: boolean
}

export const NO_LOST_RECORDS: LostCreditRecords = { actions: [], areInReplaced: false }

const IN_BACKUP = "SELECT action, match_id FROM main.blockwatcher_applied_matches"
const ONLY_IN_REPLACED = `SELECT action, match_id FROM replaced.blockwatcher_applied_matches EXCEPT ${IN_BACKUP}`

/** Reads what a new generation of the backup, which is `main`, would lose. Call it before that generation starts. */
export const readLostCreditRecords = (native: Native, hasReplaced: boolean): LostCreditRecords => {
  const actionsOf = (records: string) => column(native, `SELECT DISTINCT action FROM (${records}) ORDER BY action`)
  const isRestored = hasReplaced && wasRestoredSince(native)
  const isContinued = hasReplaced && continuesBackup(native)
  const later = isContinued || isRestored ? actionsOf(ONLY_IN_REPLACED) : []
  if (later.length > 0) return { actions: later, areInReplaced: true }
  // Only a database that has run on from the backup without a restore proves that nothing was credited since.
  return isContinued && !isRestored ? NO_LOST_RECORDS : { actions: actionsOf(IN_BACKUP), areInReplaced: false }
}
