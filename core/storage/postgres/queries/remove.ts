import type { EntityManager, QueryResult } from "@mikro-orm/postgresql"
import { openEvents } from "../../events.ts"
import { RESET_NETWORK } from "../../network-row.ts"
import { letterKinds } from "../../dead-letter.ts"

type Bound = string | number

const CHUNK = 10_000

/** Returns the number of changed rows. */
const run = async (em: EntityManager, statement: string, values: ReadonlyArray<Bound>): Promise<number> => {
  const done = await em.getConnection().execute<QueryResult>(statement, [...values], "run", em.getTransactionContext())
  return done.affectedRows
}

const all = (em: EntityManager, statement: string, values: ReadonlyArray<Bound>): Promise<Array<Record<string, any>>> =>
  em.getConnection().execute(statement, [...values], "all", em.getTransactionContext())

/** Locks the rows of networks, so that their writers wait. Locking in name order avoids deadlocks. */
export const lockNetworks = async (
  em: EntityManager,
  networks: ReadonlySet<string> | "all",
): Promise<ReadonlyArray<string>> => {
  const rows =
    networks === "all"
      ? await all(em, `SELECT network FROM pipelines ORDER BY network FOR UPDATE`, [])
      : await all(
          em,
          `SELECT network FROM pipelines WHERE network IN (${[...networks].map(() => "?").join(", ") || "NULL"})
            ORDER BY network FOR UPDATE`,
          [...networks],
        )
  return rows.map(({ network }) => network)
}

/** The current networks of these monitors. */
export const networksOf = async (
  em: EntityManager,
  monitors: ReadonlyArray<string>,
): Promise<ReadonlyArray<string>> => {
  const ids = monitors.map(() => "?").join(", ") || "NULL"
  const rows = await all(em, `SELECT DISTINCT network FROM monitors WHERE id IN (${ids})`, monitors)
  return rows.map(({ network }) => network)
}

/** Deletes a network's rows in chunks, starting at the lowest primary. */
const deleteRows = async (
  em: EntityManager,
  table: "deliveries" | "matches" | "gate_hits" | "source_records",
  network: string,
): Promise<void> => {
  let after = Number.MIN_SAFE_INTEGER
  while (true) {
    const [edge] = await all(
      em,
      `SELECT primary_pos FROM ${table} WHERE network = ? AND primary_pos > ?
        ORDER BY primary_pos OFFSET ${CHUNK} LIMIT 1`,
      [network, after],
    )
    const upTo = edge === undefined ? Number.MAX_SAFE_INTEGER : Number(edge["primary_pos"])
    const chunk = [network, after, upTo]
    await run(em, `DELETE FROM ${table} WHERE network = ? AND primary_pos > ? AND primary_pos <= ?`, chunk)
    if (edge === undefined) return
    after = upTo
  }
}

/** Removes the events of a network's matches and their deliveries, in chunks. */
const removeEvents = async (em: EntityManager, network: string): Promise<void> => {
  const next = `ANY(ARRAY(SELECT seq FROM blockwatcher_events WHERE network = ? ORDER BY created_at, seq LIMIT ${CHUNK}))`
  while (true) {
    await run(em, `DELETE FROM blockwatcher_action_deliveries WHERE event_seq = ${next}`, [network])
    if ((await run(em, `DELETE FROM blockwatcher_events WHERE seq = ${next}`, [network])) === 0) return
  }
}

/** Removes all rows of a network in the current transaction. Its row in `pipelines` is only reset. */
export const removeNetwork = async (em: EntityManager, network: string): Promise<void> => {
  await deleteRows(em, "deliveries", network)
  await removeEvents(em, network)
  await deleteRows(em, "matches", network)
  await deleteRows(em, "gate_hits", network)
  await deleteRows(em, "source_records", network)
  await run(em, `DELETE FROM dead_letter_counts WHERE network = ?`, [network])
  await run(em, `DELETE FROM source_answers WHERE network = ?`, [network])
  const states = `DELETE FROM alert_states WHERE ctid = ANY(ARRAY(SELECT ctid FROM alert_states WHERE network = ? LIMIT ${CHUNK}))`
  while ((await run(em, states, [network])) > 0);
  await run(em, `DELETE FROM alert_series WHERE network = ?`, [network])
  await run(em, `DELETE FROM anchors WHERE network = ?`, [network])
  await run(em, `DELETE FROM invalidations WHERE network = ?`, [network])
  await run(em, `DELETE FROM feed_trims WHERE network = ?`, [network])
  await run(em, RESET_NETWORK, [network])
}

type DeletedResource = { readonly sink: string } | { readonly monitor: string }

/** Works in chunks, ordered by the column `order`. */
const cancelOrDiscard = async (
  em: EntityManager,
  order: "seq" | "died",
  where: string,
  values: ReadonlyArray<Bound>,
  now: number,
): Promise<void> => {
  let after = 0
  while (true) {
    const [chosen] = await all(
      em,
      `WITH chosen AS MATERIALIZED (
          SELECT d.seq, d.${order} AS place FROM deliveries d JOIN matches m ON m.pk = d.match_pk
          WHERE ${where} AND d.${order} > ? ORDER BY d.${order} LIMIT ${CHUNK}),
        released AS (
          UPDATE deliveries SET state = CASE state WHEN 'pending' THEN 'cancelled' ELSE 'discarded' END,
            settled_at = ?, died = NULL, dead_monitor = NULL, dead_kind = NULL
          WHERE seq = ANY(ARRAY(SELECT seq FROM chosen)))
      SELECT count(*) AS rows, max(place) AS last FROM chosen`,
      [...values, after, now],
    )
    if (Number(chosen!["rows"]) < CHUNK) return
    after = Number(chosen!["last"])
  }
}

const owedSinks = async (em: EntityManager, network: string): Promise<ReadonlyArray<string>> => {
  const sinks: Array<string> = []
  while (true) {
    const [next] = await all(
      em,
      `SELECT sink FROM deliveries WHERE network = ? AND sink > ? AND settled_at IS NULL ORDER BY sink LIMIT 1`,
      [network, sinks.at(-1) ?? ""],
    )
    if (next === undefined) return sinks
    sinks.push(next["sink"])
  }
}

/**
 * Drops the backlog and dead letters of a deleted sink or monitor. Rows that were never attempted are cancelled. The
 * others are discarded, so that a rollback can still retract them. Pending retractions of a deleted monitor stay.
 * Waiting and parked deliveries to actions are cancelled by the same rules.
 * @param networks all networks, already locked
 */
export const releaseRows = async (
  em: EntityManager,
  networks: ReadonlyArray<string>,
  by: DeletedResource,
  now: number,
): Promise<void> => {
  const [monitor, dead, own] =
    "sink" in by
      ? ["", " AND d.sink = ?", [by.sink]]
      : [" AND d.kind = 'match' AND m.monitor = ?", " AND d.dead_monitor = ?", [by.monitor]]
  for (const network of networks) {
    for (const sink of "sink" in by ? [by.sink] : await owedSinks(em, network)) {
      const values = [network, sink, ...("sink" in by ? [] : own)]
      await cancelOrDiscard(em, "seq", `d.network = ? AND d.sink = ? AND d.settled_at IS NULL${monitor}`, values, now)
    }
    for (const kind of letterKinds) {
      await cancelOrDiscard(em, "died", `d.network = ?${dead} AND d.dead_kind = ?`, [network, ...own, kind], now)
    }
  }
  await cancelDeliveries(em, by, now)
}

/** Cancels deliveries to actions in chunks. Skips any that have started to run meanwhile. */
const cancelDeliveries = async (em: EntityManager, by: DeletedResource, now: number): Promise<void> => {
  const toCancel = openEvents(by)
  if (toCancel === null) return
  const statement = `UPDATE blockwatcher_action_deliveries SET state = 'cancelled', settled_at = ?
    WHERE state IN ('waiting', 'parked') AND pk = ANY(ARRAY(
      SELECT d.pk FROM blockwatcher_action_deliveries d JOIN blockwatcher_events e ON e.seq = d.event_seq
      WHERE d.state IN ('waiting', 'parked') AND ${toCancel.where} LIMIT ${CHUNK}))`
  while ((await run(em, statement, [now, ...toCancel.values])) > 0);
}
