import type { EntityManager } from "@mikro-orm/sqlite"
import { isSetAsideSql } from "../../letter-reason.ts"
import {
  cancelActions,
  cancelUnconfirmed,
  CHUNK,
  deleteChunk,
  type DeletedResource,
  inChunks,
  removeNetwork,
  removeReceipts,
} from "../../removal.ts"
import { type RowChanges, versionIn } from "../../resources.ts"

/**
 * Drops the backlog and dead letters of a deleted sink or monitor. Rows that were never attempted are cancelled. The
 * others are discarded, so that a rollback can still retract them. Pending retractions of a deleted monitor stay, and so
 * do the payments that it has set aside. Waiting and parked deliveries to actions are cancelled by the same rules.
 */
const releaseRows = async (em: EntityManager, by: DeletedResource, now: number): Promise<void> => {
  const [column, value] = "sink" in by ? ["d.sink", by.sink] : ["m.monitor", by.monitor]
  const undelivered = "sink" in by ? "d.settled_at IS NULL" : "d.settled_at IS NULL AND d.kind = 'match'"
  const dead = "sink" in by ? "d.died > 0" : `d.died > 0 AND NOT ${isSetAsideSql("d.reason")}`
  for (const open of [undelivered, dead]) {
    await inChunks(
      em,
      `UPDATE deliveries SET state = CASE state WHEN 'pending' THEN 'cancelled' ELSE 'discarded' END,
        settled_at = ?, died = NULL, dead_monitor = NULL, dead_kind = NULL, auto_replay = NULL
      WHERE seq IN (SELECT d.seq FROM pipelines p CROSS JOIN deliveries d CROSS JOIN matches m ON m.pk = d.match_pk
        WHERE d.network = p.network AND ${open} AND ${column} = ? LIMIT ${CHUNK.sqlite})`,
      now,
      value,
    )
  }
  await cancelUnconfirmed(em, "sqlite", by)
  await cancelActions(em, "sqlite", by, now)
}

export const rowChanges: RowChanges<EntityManager> = {
  lockVersion: versionIn,
  release: async (em, { discard = [] }, now) => {
    for (const by of discard) await releaseRows(em, by, now)
  },
  removeReceipts: (em, sink) => removeReceipts(em, "sqlite", sink),
  removeNetwork: (em, network) =>
    removeNetwork(em, "sqlite", network, (table) => inChunks(em, deleteChunk(table).sqlite, network)),
}
