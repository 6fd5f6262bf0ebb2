/*
 * Merges the database that a restore replaces, attached as `replaced`, into the copy of the backup. Only the replaced
 * database knows what receivers got after the backup, so its progress wins. The backup's definitions win.
 */
import { RESTART_LOG } from "../change-log.ts"
import { keepRevisionSql, severityIn } from "../operations/former-revisions.ts"
import type { Native } from "../sqlite/native.ts"
import { readOpenSeries, resumeSeries } from "./resume-alerts.ts"
import { column, raiseLastKey } from "./sqlite-file.ts"
import {
  ACTION_RECORD_TABLES,
  AUDIT_TABLE,
  FAULT_ALERTS_TABLE,
  GENERATED_KEYS,
  HOLD_TABLES,
  NETWORK_TABLES,
  RESOURCE_TABLES,
} from "./tables.ts"
import { takeWatches } from "./take-over-watches.ts"

export interface TakenOver {
  /** The networks that keep the progress of the replaced database. */
  readonly networks: ReadonlyArray<string>
  /** The networks with monitors that were changed or deleted after the backup, and so may have missed events. */
  readonly changed: ReadonlyArray<string>
  /** The monitors whose alerts such a change resolved, and that continue with them. */
  readonly resumed: ReadonlyArray<string>
  /** The resources that were created after the backup. They stay, because they may have undelivered matches. */
  readonly added: ReadonlyArray<string>
}

/** By the name of a source: the config fields that cannot change while a network has a checkpoint. */
export type FixedFields = Readonly<Record<string, ReadonlyArray<string>>>

/**
 * Networks that were deleted after the backup. One that was created again reads another chain or has a later start.
 * An earlier start can come from a rewind. The parameter is the JSON of the fixed fields.
 */
const DELETED = `SELECT id FROM main.networks b LEFT JOIN replaced.networks r USING (id)
  WHERE r.id IS NULL OR (json_valid(r.definition) AND (r.definition ->> 'module' <> b.definition ->> 'module'
    OR EXISTS (SELECT 1 FROM json_each(?) AS source, json_each(source.value) AS field
      WHERE source.key = r.definition ->> 'module'
      AND r.definition -> 'config' ->> field.value IS NOT b.definition -> 'config' ->> field.value)))
  UNION SELECT network FROM main.pipelines b JOIN replaced.pipelines r USING (network)
  WHERE b.start_primary IS NOT NULL AND (r.start_primary IS NULL OR r.start_primary > b.start_primary)`

/** Whether monitor `r` has watched everything since `b` took effect. If not, it was off or different for a while. */
const HAS_NO_GAP = `(b.effective_primary IS NULL
  OR (r.effective_primary, r.effective_secondary) <= (b.effective_primary, b.effective_secondary))`

/**
 * The condition that a row is taken over: its network was not deleted, or it is one of the program's own events, which
 * have no network.
 */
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
  for (const table of [...ACTION_RECORD_TABLES, FAULT_ALERTS_TABLE, ...HOLD_TABLES, "counters"]) {
    native.exec(`DELETE FROM main.${table}; INSERT INTO main.${table} SELECT * FROM replaced.${table}`)
  }
  for (const { table } of GENERATED_KEYS) {
    const [last = 0] = column<number>(native, "SELECT seq FROM replaced.sqlite_sequence WHERE name = ?", table)
    raiseLastKey(native, table, last)
  }
  native.exec(`UPDATE main.monitors AS b
    SET effective_primary = r.effective_primary, effective_secondary = r.effective_secondary, skipped = r.skipped,
      missed_from = r.missed_from, missed_to = r.missed_to, first_missed_to = r.first_missed_to
    FROM replaced.monitors r
    WHERE (r.id, r.network, r.match_revision) = (b.id, b.network, b.match_revision) AND r.network NOT IN temp.deleted
    AND ${HAS_NO_GAP}`)
  native.exec("UPDATE main.sinks AS b SET paused = r.paused FROM replaced.sinks r WHERE r.id = b.id")
}

/**
 * Takes over the lists of the replaced database, because addresses that were handed out after the backup must stay
 * watched. A deleted list returns, as its monitors do.
 */
const TAKE_LISTS = `DELETE FROM main.list_entries WHERE list IN (SELECT list FROM replaced.list_entries WHERE kind = 'create');
  INSERT OR REPLACE INTO main.list_entries SELECT * FROM replaced.list_entries WHERE kind <> 'delete'`

/**
 * Stores the revisions of monitors that the backup's definitions replace, because the newest matches were made by them.
 */
const keepRevisions = (native: Native): void => {
  const replaced = native.prepare<{ readonly id: string; readonly definition: string }>(
    `SELECT id, r.definition FROM replaced.monitors r JOIN main.monitors b USING (id)
    WHERE r.revision <> b.revision AND r.network NOT IN temp.deleted`,
  )
  const keep = native.prepare(keepRevisionSql("replaced.monitors"))
  for (const { id, definition } of replaced.all()) keep.run(severityIn(definition), id)
}

export const takeOver = (native: Native, fixed: FixedFields): TakenOver => {
  native.prepare(`CREATE TEMP TABLE deleted AS ${DELETED}`).run(JSON.stringify(fixed))
  const taken = () => column(native, "SELECT id FROM main.networks WHERE id NOT IN temp.deleted")
  const series = readOpenSeries(native, taken())
  takeProgress(native)
  keepRevisions(native)
  native.exec(TAKE_LISTS)
  // A restore must not erase who did what after the backup.
  native.exec(`INSERT OR REPLACE INTO main.${AUDIT_TABLE} SELECT * FROM replaced.${AUDIT_TABLE}`)
  const watches = takeWatches(native)
  const takeAdded = (table: string) =>
    column(native, `INSERT OR IGNORE INTO main.${table} SELECT * FROM replaced.${table} RETURNING id`)
  const added = RESOURCE_TABLES.flatMap((table) =>
    (table === "watches" ? watches : takeAdded(table)).map((id) => `${table}/${id}`),
  )
  // As with any change of a monitor. A recheck would skip the events of these hits.
  native.exec(`DELETE FROM main.gate_hits
    WHERE consumed = 0 AND (monitor, revision) NOT IN (SELECT id, match_revision FROM main.monitors)`)
  native.exec(`DELETE FROM main.monitor_activity WHERE ${TAKEN} AND monitor NOT IN (
    SELECT id FROM main.monitors JOIN replaced.monitors USING (id, match_revision))`)
  native.exec(`UPDATE main.alert_series SET end_reason = 'monitor_edited' WHERE end_reason IS NULL
    AND (monitor, revision) NOT IN (SELECT id, match_revision FROM main.monitors
      WHERE json_valid(definition) AND definition ->> 'enabled')`)
  native.exec(`UPDATE main.rereads SET state = 'failed', reason = 'a restore changed the monitor' WHERE state = 'running'
    AND recheck IS NULL AND (network, monitor, revision) NOT IN (SELECT network, id, match_revision FROM main.monitors
      WHERE json_valid(definition) AND definition ->> 'enabled')`)
  native.exec("INSERT OR IGNORE INTO main.seeds SELECT * FROM replaced.seeds")
  native.exec(RESTART_LOG)
  return {
    networks: taken(),
    resumed: series.filter((one) => resumeSeries(native, one)).map(({ monitor }) => monitor),
    changed: column(
      native,
      `SELECT DISTINCT network FROM main.monitors b WHERE ${TAKEN} AND NOT EXISTS (
        SELECT 1 FROM replaced.monitors r WHERE (r.id, r.revision) = (b.id, b.revision) AND ${HAS_NO_GAP})`,
    ),
    added,
  }
}
