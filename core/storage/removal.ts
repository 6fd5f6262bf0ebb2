import { setImmediate } from "node:timers/promises"
import type { EntityManager } from "@mikro-orm/core"
import { matchType, OUTBOX_SINK } from "./events.ts"
import { NETWORK_DELETED } from "./operations/pruned-ranges.ts"
import { DROPPED_STATE } from "./operations/recipients.ts"
import { SINK_OF_RECIPIENT, UNCONFIRMED_MATCHES } from "./operations/unconfirmed.ts"
import { execute, select } from "./orm.ts"
import { among, GREATEST, JOIN, LEAST, ROW_ID, type Sql, sql } from "./sql.ts"

export type DeletedResource = { readonly sink: string } | { readonly monitor: string }

/** Rows per statement. On SQLite, a statement blocks everything else. */
export const CHUNK = { sqlite: 1000, postgres: 10_000 }

const LIMIT: Sql = { sqlite: `LIMIT ${CHUNK.sqlite}`, postgres: `LIMIT ${CHUNK.postgres}` }

/** Repeats a bounded statement until it finds nothing more; other fibers run in between. */
export const inChunks = async (
  em: EntityManager,
  statement: string,
  ...values: ReadonlyArray<unknown>
): Promise<void> => {
  while ((await execute(em, statement, ...values)) > 0) await setImmediate()
}

/** Deletes a chunk of a network's rows. */
export const deleteChunk = (table: string): Sql =>
  sql`DELETE FROM ${table} WHERE ${ROW_ID} ${among(sql`SELECT ${ROW_ID} FROM ${table} WHERE network = ? ${LIMIT}`)}`

const OLDEST_EVENTS = among(
  sql`SELECT seq FROM blockwatcher_events WHERE network = ? ORDER BY created_at, seq ${LIMIT}`,
)

const SMALL_TABLES = [
  "source_answers",
  "alert_series",
  "anchors",
  "dead_letter_counts",
  "invalidations",
  "feed_trims",
  "rereads",
  "pruned_matches",
  "sink_activity",
  "monitor_activity",
  "monitor_values",
  "monitor_revisions",
  "match_counts",
  "ended_definitions",
]

/**
 * Resets the row of a deleted network. The row stays so that feed positions never restart. The new epoch fences an
 * owner that is still writing.
 */
const RESET_NETWORK = `UPDATE pipelines SET epoch = epoch + 1, deleted = 1,
  minted_primary = NULL, minted_secondary = NULL, checkpoint_primary = NULL, checkpoint_secondary = NULL,
  checkpoint_at = 0, start_primary = NULL, start_secondary = NULL, high_primary = NULL, swept_primary = NULL,
  pruned_primary = NULL, paused = 0, invalidations = 0, lease_until = 0, lease_owner = NULL, caught_up = 0,
  is_held = 0, resumed_head = NULL, keeps_reading = 0, sets_aside_from = 0, confirmed_head = NULL
  WHERE network = ?`

/**
 * Widens the range that a deleted network leaves for each monitor, so that it covers these rows.
 * @param rows a table with a condition. `from` and `to` are its columns.
 */
const widenDeleted = (from: string, to: string, rows: string): Sql =>
  sql`INSERT INTO pruned_ranges AS r (network, monitor, period, from_primary, to_primary)
    SELECT network, monitor, ${String(NETWORK_DELETED)}, min(${from}), max(${to}) FROM ${rows} GROUP BY network, monitor
    ON CONFLICT (network, monitor, period) DO UPDATE SET from_primary = ${LEAST}(r.from_primary, excluded.from_primary),
      to_primary = ${GREATEST}(r.to_primary, excluded.to_primary)`

/** Leaves the range of each monitor's matches, because a new network with this id gives them the same ids. */
const noteMatches = async (em: EntityManager, database: keyof Sql, network: string): Promise<void> => {
  for (const table of ["pruned_ranges", "pruned_matches"]) {
    const rows = `${table} WHERE network = ? AND from_primary <= to_primary`
    await execute(em, widenDeleted("from_primary", "to_primary", rows)[database], network)
  }
  await execute(em, "DELETE FROM pruned_ranges WHERE network = ? AND period <> ?", network, NETWORK_DELETED)
  const rest = "matches WHERE network = ? AND primary_pos > ?"
  const endOfChunk = `SELECT primary_pos FROM ${rest} ORDER BY primary_pos LIMIT 1 OFFSET ${CHUNK[database]}`
  const noteChunk = widenDeleted("primary_pos", "primary_pos", `${rest} AND primary_pos <= ?`)[database]
  for (let after = Number.MIN_SAFE_INTEGER; after < Number.MAX_SAFE_INTEGER;) {
    const [end] = await select(em, endOfChunk, network, after)
    const upTo = Number(end?.["primary_pos"] ?? Number.MAX_SAFE_INTEGER)
    await execute(em, noteChunk, network, after, upTo)
    after = upTo
    await setImmediate()
  }
}

/** Raises the position that `deleted_feeds` has for each monitor of these rows. They have a `monitor` and a `position`. */
const noteLastItems = (rows: string): Sql =>
  sql`INSERT INTO deleted_feeds AS d (network, monitor, position)
    SELECT network, monitor, max(position) FROM (${rows}) items WHERE position IS NOT NULL GROUP BY network, monitor
    ON CONFLICT (network, monitor) DO UPDATE SET position = ${GREATEST}(d.position, excluded.position)`

/**
 * Leaves what a network's feed has held, so that a Stream which has not read it all fails. The feed skips one position, so
 * that every earlier reader is behind the deletion.
 */
const noteFeed = async (em: EntityManager, database: keyof Sql, network: string): Promise<void> => {
  await execute(em, "UPDATE pipelines SET feed_position = feed_position + 1 WHERE network = ?", network)
  for (const rows of [
    "SELECT network, monitor, position FROM feed_trims WHERE network = ?",
    "SELECT network, monitor, coalesce(ended_position, position) AS position FROM matches WHERE network = ?",
    "SELECT network, '' AS monitor, feed_position AS position FROM pipelines WHERE network = ?",
  ])
    await execute(em, noteLastItems(rows)[database], network)
}

/**
 * Removes the rows of a network in the current transaction, except what `noteMatches` and `noteFeed` leave. Its row in `pipelines` is
 * only reset.
 * @param deleteRows deletes the network's rows from a large table that has an index on `primary_pos`
 */
export const removeNetwork = async (
  em: EntityManager,
  database: keyof Sql,
  network: string,
  deleteRows: (table: string) => Promise<void>,
): Promise<void> => {
  await noteMatches(em, database, network)
  await noteFeed(em, database, network)
  await deleteRows("deliveries")
  const events = OLDEST_EVENTS[database]
  while (true) {
    await execute(em, `DELETE FROM blockwatcher_action_deliveries WHERE event_seq ${events}`, network)
    if ((await execute(em, `DELETE FROM blockwatcher_events WHERE seq ${events}`, network)) === 0) break
    await setImmediate()
  }
  for (const table of ["matches", "gate_hits", "source_records", "receipts"]) await deleteRows(table)
  for (const table of ["alert_states", "alert_reminders", "spared_matches"])
    await inChunks(em, deleteChunk(table)[database], network)
  for (const table of SMALL_TABLES) await execute(em, `DELETE FROM ${table} WHERE network = ?`, network)
  await execute(em, RESET_NETWORK, network)
}

/** Removes the receipts of a deleted sink. A new sink with its id may post elsewhere. */
export const removeReceipts = async (em: EntityManager, database: keyof Sql, sink: string): Promise<void> => {
  const statement = sql`DELETE FROM receipts WHERE ${ROW_ID} ${among(sql`SELECT ${ROW_ID} FROM receipts
    WHERE network = ? AND sink = ? ORDER BY receipt_key, life ${LIMIT}`)}`
  for (const { network } of await select(em, "SELECT network FROM pipelines")) {
    await inChunks(em, statement[database], network, sink)
  }
}

/**
 * The condition that a delivery to an action is still waiting or parked. On PostgreSQL, it may start to run after it
 * was chosen.
 */
const STILL_OPEN: Sql = { sqlite: "", postgres: "AND state IN ('waiting', 'parked')" }

/** Drops the unconfirmed deliveries of a deleted sink or monitor. */
export const cancelUnconfirmed = async (em: EntityManager, database: keyof Sql, by: DeletedResource): Promise<void> => {
  const [column, value] = "sink" in by ? [SINK_OF_RECIPIENT, by.sink] : ["m.monitor", by.monitor]
  const statement = sql`UPDATE deliveries SET state = ${DROPPED_STATE}
    WHERE seq ${among(sql`SELECT d.seq FROM ${UNCONFIRMED_MATCHES} AND ${column} = ? ${LIMIT}`)}`
  await inChunks(em, statement[database], value)
}

/**
 * Cancels the waiting and parked deliveries to actions of a deleted sink or monitor. Retractions are still delivered
 * after their monitor is deleted.
 */
export const cancelActions = async (
  em: EntityManager,
  database: keyof Sql,
  by: DeletedResource,
  now: number,
): Promise<void> => {
  if ("sink" in by && by.sink !== OUTBOX_SINK) return
  const [where, ...values] =
    "sink" in by ? ["e.match_id IS NOT NULL"] : ["e.type = ? AND e.kind = 'match'", matchType(by.monitor)]
  const statement = sql`UPDATE blockwatcher_action_deliveries SET state = 'cancelled', settled_at = ?
    WHERE pk ${among(sql`SELECT d.pk FROM blockwatcher_action_deliveries d ${JOIN} blockwatcher_events e ON e.seq = d.event_seq
      WHERE d.state IN ('waiting', 'parked') AND ${where} ${LIMIT}`)} ${STILL_OPEN}`
  await inChunks(em, statement[database], now, ...values)
}
