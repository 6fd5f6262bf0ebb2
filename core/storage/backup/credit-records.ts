/*
 * A new generation takes the records of runs back to the backup, so actions repeat what they have written since. That is
 * right only if the program's tables have gone back too.
 */
import { GENERATION, RECORDS_LOST } from "../generation.ts"
import type { Native } from "../sqlite/native.ts"
import { column, counterOf } from "./sqlite-file.ts"

/** What shows a run that may have written. A batch of emitted events leaves only its deliveries, and `event:` is a key. */
const RECORDS: ReadonlyArray<(schema: string) => string> = [
  (schema) => `SELECT action, match_id FROM ${schema}.blockwatcher_applied_matches`,
  (schema) => `SELECT delivery FROM ${schema}.blockwatcher_handled_deliveries WHERE delivery NOT LIKE 'event:%'`,
  (schema) => `SELECT pk FROM ${schema}.blockwatcher_action_deliveries WHERE state = 'succeeded' AND match_id IS NULL`,
]

/** Whether the replaced database has the record of a run that the backup, which is `main`, lacks. */
export const haveActionsWrittenSince = (native: Native): boolean =>
  RECORDS.some((of) => column(native, `SELECT 1 FROM (${of("replaced")} EXCEPT ${of("main")}) LIMIT 1`).length > 0)

/** Whether an earlier restore has lost records since the backup, so that the replaced database proves nothing. */
export const wereRecordsLostSince = (native: Native): boolean => {
  const [lostIn = 0] = column<number>(native, "SELECT value FROM replaced.counters WHERE name = ?", RECORDS_LOST)
  return lostIn > (counterOf(native, GENERATION) ?? 0)
}

export const WOULD_WRITE_AGAIN =
  "actions have run since the backup, and a new generation would repeat their writes to your tables. Nothing was changed. " +
  "To keep your tables as they are, keep this database, or restore a backup of it without --new-generation, and rewind the networks that must be read again. " +
  "To take them back too, restore into a new SQLite file, or recover the whole PostgreSQL database, back that up, and restore it with --new-generation"
