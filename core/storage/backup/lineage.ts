/* How the database that a restore replaces, attached as `replaced`, is related to the backup. */
import { type Cursor, startOf } from "../../model/cursor.ts"
import { DATABASE_ID, GENERATION, RESET_RECORD } from "../generation.ts"
import { sql } from "../sql.ts"
import { type Native, rows } from "../sqlite/native.ts"
import { column } from "./sqlite-file.ts"

const counter = (schema: string, name: string) => `(SELECT value FROM ${schema}.counters WHERE name = '${name}')`

const generationOf = (schema: string) => `coalesce(${counter(schema, GENERATION)}, 0)`

/** How far the feeds and the program's events got in the current generation, as rows of `counters`. */
export const reachedSql = sql`SELECT
  'generation ' || coalesce((SELECT value FROM counters WHERE name = '${GENERATION}'), 0) || ' ' || what AS name, value
  FROM (SELECT 'feed ' || network AS what, feed_position AS value FROM pipelines UNION ALL ${{
    sqlite: "SELECT 'events', coalesce(max(seq), 0) FROM main.sqlite_sequence WHERE name = 'blockwatcher_events'",
    postgres: "SELECT 'events', coalesce(max(seq), 0) FROM blockwatcher_events",
  }}) reached`

/**
 * The condition that both databases are the same one. Release 7fd116e stored no id, so a delivery that was created in
 * the same millisecond identifies its databases.
 */
const IS_SAME_DATABASE = `coalesce(${counter("main", DATABASE_ID)} = ${counter("replaced", DATABASE_ID)},
  EXISTS (SELECT 1 FROM main.deliveries JOIN replaced.deliveries USING (seq, network, sink, match_pk, created_at)))`

const IS_OLDER = `EXISTS (SELECT 1 FROM main.pipelines b LEFT JOIN replaced.pipelines r USING (network)
  WHERE r.epoch IS NULL OR r.epoch < b.epoch OR r.feed_position < b.feed_position
  OR (r.epoch = b.epoch AND r.high_primary < b.high_primary))`

/**
 * The condition that the replaced database lacks rows of the backup. A later generation has higher numbers even if it
 * started from an older backup, so the numbers alone do not show that.
 */
const HAS_FORKED = `(${generationOf("main")} <> ${generationOf("replaced")} AND EXISTS (
  SELECT 1 FROM (${reachedSql.sqlite}) b LEFT JOIN replaced.counters r USING (name) WHERE r.value IS NULL OR r.value < b.value))`

const holds = (native: Native, condition: string): boolean => column<number>(native, `SELECT ${condition}`)[0] === 1

/** Whether the replaced database is the one that the backup was made from, in the same or a later state. */
export const continuesBackup = (native: Native): boolean =>
  holds(native, `${IS_SAME_DATABASE} AND NOT ${IS_OLDER} AND NOT ${HAS_FORKED}`)

/** Whether the backup's database has started another generation since, which rules out a move. */
export const wasRestoredSince = (native: Native): boolean =>
  holds(native, `${IS_SAME_DATABASE} AND ${generationOf("replaced")} > ${generationOf("main")}`)

/** The cursor of a reset, after another restore, that made receivers forget matches which the backup counts as delivered. */
export const forgottenAfter = (native: Native, network: string): Cursor | null => {
  const reset = rows<readonly [number, number]>(
    native,
    `SELECT primary_pos, secondary_pos FROM replaced.source_records JOIN main.pipelines USING (network)
    WHERE network = ? AND record_key = ? AND (primary_pos, secondary_pos) < (minted_primary, minted_secondary)
    AND value = '' AND EXISTS (SELECT 1 FROM replaced.sinks WHERE json_valid(definition) AND definition ->> 'resets')`,
  ).get(network, RESET_RECORD)
  return reset === undefined ? null : { primary: reset[0], secondary: reset[1] }
}

/**
 * The end of the last block that no rewind or reorg has changed for receivers since the backup, if that is before
 * `resumed`, where the backup reads on. The replaced database must continue the backup.
 *
 * For example, the backup counts a payment in block 90 as delivered, and ends at block 100. A later rewind retracted that
 * payment, and reading on from block 101 would never deliver it again. The result is then the end of block 89.
 */
export const rolledBackAfter = (native: Native, network: string, resumed: Cursor): Cursor | null => {
  const isRetractedSince = "r.ended = 1 AND b.ended = 0"
  // Late matches and those that a gate held are stored behind the cursor without any rollback.
  const isReadAgain = "b.pk IS NULL AND r.late = 0 AND r.emission IS NULL"
  const [first] = rows<readonly [number | null]>(
    native,
    `SELECT min(r.primary_pos) FROM replaced.matches r LEFT JOIN main.matches b USING (pk)
    WHERE r.network = ? AND (r.primary_pos, r.secondary_pos) <= (?, ?) AND (${isRetractedSince} OR ${isReadAgain})`,
  ).get(network, resumed.primary, resumed.secondary)!
  return first === null ? null : startOf(first)
}
