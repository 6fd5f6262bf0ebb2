/*
 * Merges the database that a restore replaces, attached as `replaced`, into the copy of the backup. Only the replaced
 * database knows what receivers got after the backup, so its progress wins. The backup's definitions win.
 */
import { DATABASE_ID } from "../generation.ts"
import type { Native } from "../sqlite/native.ts"
import { column, raiseLastKey } from "./sqlite-file.ts"
import { ACTION_RECORD_TABLES, GENERATED_KEYS, NETWORK_TABLES, RESOURCE_TABLES } from "./tables.ts"

export interface TakenOver {
  /** The networks that keep the progress of the replaced database. */
  readonly networks: ReadonlyArray<string>
  /** The networks with monitors that were changed or deleted after the backup, and so may have missed events. */
  readonly changed: ReadonlyArray<string>
  /** The resources that were created after the backup. They stay, because they may have undelivered matches. */
  readonly added: ReadonlyArray<string>
}

/** Whether the replaced database is the one that the backup was made from, in the same or a later state. */
export const continuesBackup = (native: Native): boolean =>
  column(
    native,
    `SELECT name FROM main.counters JOIN replaced.counters USING (name, value) WHERE name = '${DATABASE_ID}'
    AND NOT EXISTS (SELECT 1 FROM main.pipelines b LEFT JOIN replaced.pipelines r USING (network)
      WHERE r.epoch IS NULL OR r.epoch < b.epoch OR r.feed_position < b.feed_position
      OR (r.epoch = b.epoch AND r.high_primary < b.high_primary))`,
  ).length > 0

/** Networks that were deleted after the backup. One that was created again has another start. */
const DELETED = `SELECT id FROM main.networks WHERE id NOT IN (SELECT id FROM replaced.networks)
  UNION SELECT network FROM main.pipelines b JOIN replaced.pipelines r USING (network)
  WHERE b.start_primary IS NOT NULL AND r.start_primary IS NOT b.start_primary`

/** The program's own events have no network. */
const TAKEN = "(network IS NULL OR network NOT IN temp.deleted)"

const takenActionDeliveries = (schema: string) =>
  `${schema}.blockwatcher_action_deliveries WHERE event_seq IN (SELECT seq FROM ${schema}.blockwatcher_events WHERE ${TAKEN})`

const takeProgress = (native: Native): void => {
  native.exec(`DELETE FROM ${takenActionDeliveries("main")};
    INSERT INTO main.blockwatcher_action_deliveries SELECT * FROM ${takenActionDeliveries("replaced")}`)
  for (const table of NETWORK_TABLES) {
    native.exec(`DELETE FROM main.${table} WHERE ${TAKEN};
      INSERT INTO main.${table} SELECT * FROM replaced.${table} WHERE ${TAKEN}`)
  }
  for (const table of [...ACTION_RECORD_TABLES, "counters"]) {
    native.exec(`DELETE FROM main.${table}; INSERT INTO main.${table} SELECT * FROM replaced.${table}`)
  }
  for (const { table } of GENERATED_KEYS) {
    const [last = 0] = column<number>(native, "SELECT seq FROM replaced.sqlite_sequence WHERE name = ?", table)
    raiseLastKey(native, table, last)
  }
  native.exec(`UPDATE main.monitors AS b
    SET effective_primary = r.effective_primary, effective_secondary = r.effective_secondary FROM replaced.monitors r
    WHERE (r.id, r.network, r.match_revision) = (b.id, b.network, b.match_revision) AND r.network NOT IN temp.deleted`)
}

export const takeOver = (native: Native): TakenOver => {
  native.exec(`CREATE TEMP TABLE deleted AS ${DELETED}`)
  takeProgress(native)
  const added = RESOURCE_TABLES.flatMap((table) =>
    column(native, `INSERT OR IGNORE INTO main.${table} SELECT * FROM replaced.${table} RETURNING id`).map(
      (id) => `${table}/${id}`,
    ),
  )
  native.exec("INSERT OR IGNORE INTO main.seeds SELECT * FROM replaced.seeds")
  return {
    networks: column(native, "SELECT id FROM main.networks WHERE id NOT IN temp.deleted"),
    changed: column(
      native,
      `SELECT DISTINCT network FROM main.monitors
      WHERE (id, revision) NOT IN (SELECT id, revision FROM replaced.monitors) AND ${TAKEN}`,
    ),
    added,
  }
}
