import { type EntityManager, LockMode } from "@mikro-orm/postgresql"
import { letterKinds } from "../../dead-letter.ts"
import { isSetAsideSql } from "../../letter-reason.ts"
import { execute, select } from "../../orm.ts"
import {
  cancelActions,
  cancelUnconfirmed,
  CHUNK,
  type DeletedResource,
  removeNetwork,
  removeReceipts,
} from "../../removal.ts"
import { type RowChanges, versionIn } from "../../resources.ts"
import type { ResourceChanges } from "../../stored.ts"

/** Locks the rows of networks, so that their writers wait. Locking in name order avoids deadlocks. */
const lockNetworks = async (
  em: EntityManager,
  networks: ReadonlySet<string> | "all",
): Promise<ReadonlyArray<string>> => {
  const rows =
    networks === "all"
      ? await select(em, `SELECT network FROM pipelines ORDER BY network FOR UPDATE`)
      : await select(
          em,
          `SELECT network FROM pipelines WHERE network IN (${[...networks].map(() => "?").join(", ") || "NULL"})
            ORDER BY network FOR UPDATE`,
          ...networks,
        )
  return rows.map(({ network }) => network)
}

/** The current networks of these monitors. */
const networksOf = async (em: EntityManager, monitors: ReadonlyArray<string>): Promise<ReadonlyArray<string>> => {
  const ids = monitors.map(() => "?").join(", ") || "NULL"
  const rows = await select(em, `SELECT DISTINCT network FROM monitors WHERE id IN (${ids})`, ...monitors)
  return rows.map(({ network }) => network)
}

/** Deletes a network's rows in chunks, starting at the lowest primary. */
const deleteRows = async (em: EntityManager, table: string, network: string): Promise<void> => {
  let after = Number.MIN_SAFE_INTEGER
  while (true) {
    const [edge] = await select(
      em,
      `SELECT primary_pos FROM ${table} WHERE network = ? AND primary_pos > ?
        ORDER BY primary_pos OFFSET ${CHUNK.postgres} LIMIT 1`,
      network,
      after,
    )
    const upTo = edge === undefined ? Number.MAX_SAFE_INTEGER : Number(edge["primary_pos"])
    const chunk = [network, after, upTo]
    await execute(em, `DELETE FROM ${table} WHERE network = ? AND primary_pos > ? AND primary_pos <= ?`, ...chunk)
    if (edge === undefined) return
    after = upTo
  }
}

/** Cancels or discards the deliveries that pass a condition. It works in chunks, ordered by the column `order`. */
const cancelOrDiscard = async (
  em: EntityManager,
  order: "seq" | "died",
  where: string,
  values: ReadonlyArray<string>,
  now: number,
): Promise<void> => {
  let after = 0
  while (true) {
    const [chosen] = await select(
      em,
      `WITH chosen AS MATERIALIZED (
          SELECT d.seq, d.${order} AS place FROM deliveries d JOIN matches m ON m.pk = d.match_pk
          WHERE ${where} AND d.${order} > ? ORDER BY d.${order} LIMIT ${CHUNK.postgres}),
        released AS (
          UPDATE deliveries SET state = CASE state WHEN 'pending' THEN 'cancelled' ELSE 'discarded' END,
            settled_at = ?, died = NULL, dead_monitor = NULL, dead_kind = NULL, auto_replay = NULL
          WHERE seq = ANY(ARRAY(SELECT seq FROM chosen)))
      SELECT count(*) AS rows, max(place) AS last FROM chosen`,
      ...values,
      after,
      now,
    )
    if (Number(chosen!["rows"]) < CHUNK.postgres) return
    after = Number(chosen!["last"])
  }
}

const sinksWithBacklog = async (em: EntityManager, network: string): Promise<ReadonlyArray<string>> => {
  const sinks: Array<string> = []
  while (true) {
    const [next] = await select(
      em,
      `SELECT sink FROM deliveries WHERE network = ? AND sink > ? AND settled_at IS NULL ORDER BY sink LIMIT 1`,
      network,
      sinks.at(-1) ?? "",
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
const releaseRows = async (
  em: EntityManager,
  networks: ReadonlyArray<string>,
  by: DeletedResource,
  now: number,
): Promise<void> => {
  const [monitor, dead, own] =
    "sink" in by
      ? ["", " AND d.sink = ?", [by.sink]]
      : [
          " AND d.kind = 'match' AND m.monitor = ?",
          ` AND d.dead_monitor = ? AND NOT ${isSetAsideSql("d.reason")}`,
          [by.monitor],
        ]
  for (const network of networks) {
    for (const sink of "sink" in by ? [by.sink] : await sinksWithBacklog(em, network)) {
      const values = [network, sink, ...("sink" in by ? [] : own)]
      await cancelOrDiscard(em, "seq", `d.network = ? AND d.sink = ? AND d.settled_at IS NULL${monitor}`, values, now)
    }
    for (const kind of letterKinds) {
      await cancelOrDiscard(em, "died", `d.network = ?${dead} AND d.dead_kind = ?`, [network, ...own, kind], now)
    }
  }
  await cancelUnconfirmed(em, "postgres", by)
  await cancelActions(em, "postgres", by, now)
}

/**
 * Locks the networks that the changes affect, then discards rows. Their writers must wait, because they also write
 * `effectiveFrom`, gate hits and deliveries. The version lock keeps monitors from moving to another network meanwhile.
 */
const release = async (em: EntityManager, changes: ResourceChanges, now: number): Promise<void> => {
  const { discard = [], putMonitors = [], deleteMonitors = [], deleteNetworks = [] } = changes
  const definitions = putMonitors.map(({ definition }) => definition)
  const monitors = [...definitions.map(({ id }) => id), ...deleteMonitors]
  const named = [
    ...definitions.map(({ network }) => network),
    ...deleteNetworks,
    ...[...(changes.startRereads ?? []), ...(changes.cancelRereads ?? [])].map(({ network }) => network),
    ...(changes.lists ?? []).flatMap(({ networks, recordsHeadOn = [] }) => [...networks, ...recordsHeadOn]),
    ...(monitors.length > 0 ? await networksOf(em, monitors) : []),
  ]
  // The deletion of a sink ends the backfills that name it, on any network.
  const affectsAll = discard.length > 0 || (changes.deleteSinks ?? []).length > 0
  const locked = await lockNetworks(em, affectsAll ? "all" : new Set(named))
  for (const by of discard) await releaseRows(em, locked, by, now)
}

export const rowChanges: RowChanges<EntityManager> = {
  // Serialises changes: the second one sees the version that the first one wrote.
  lockVersion: (em) => versionIn(em, { lockMode: LockMode.PESSIMISTIC_WRITE }),
  release,
  removeReceipts: (em, sink) => removeReceipts(em, "postgres", sink),
  removeNetwork: (em, network) => removeNetwork(em, "postgres", network, (table) => deleteRows(em, table, network)),
}
