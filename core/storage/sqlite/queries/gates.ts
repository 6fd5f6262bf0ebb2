import { windowOf } from "../../../model/gate.ts"
import type { BulkHits } from "../../bulk.ts"
import { HIT } from "../../gate-rows.ts"
import { bulkInsert } from "./bulk-insert.ts"
import { type Native, rows } from "../native.ts"
import { hitColumns, sql } from "./sql.ts"

/**
 * The factor by which a total is raised before it is compared. SQLite adds in floating point, and this is far more than
 * its rounding error.
 */
const MARGIN = 1.000_001

/** Prepares the statements for the hits of gates. */
export const makeHits = (native: Native) => {
  const inRange = rows<readonly [number]>(native, sql.hitsInRange)
  const recorded = rows<readonly [number]>(native, sql.hit)
  const sessionHits = rows(native, sql.sessionHits)
  const heldTotal = rows<readonly [number]>(native, sql.heldTotal)
  const payloadOf = rows<readonly [string]>(native, sql.hitPayload)
  const consume = native.prepare(sql.consumeHit)
  const hitRows = bulkInsert(native, "gate_hits", hitColumns)

  return (network: string): BulkHits => ({
    unstoredHits: (hits) => {
      const primaries = hits.map(({ cursor }) => cursor.primary)
      if (inRange.get(network, Math.min(...primaries), Math.max(...primaries)) === undefined) return hits
      return hits.filter(
        ({ cursor, monitor, id }) => recorded.get(network, cursor.primary, cursor.secondary, monitor, id) === undefined,
      )
    },

    hitsIn: (ranges) =>
      ranges.map(({ monitor, revision, key, consumed, from, to, remaining }) =>
        remaining !== null && heldTotal.get(monitor, revision, key, from, to)![0] * MARGIN < remaining
          ? []
          : sessionHits.all(monitor, revision, key, consumed, from, to).map((tuple) => HIT.decode(tuple)),
      ),

    addHits: (hits) => {
      const insert = hitRows()
      for (const { pk, match, kept } of hits) {
        const { cursor, gate } = match
        insert.add(
          pk,
          network,
          match.monitor,
          match.revision,
          gate.key,
          match.id,
          cursor.primary,
          cursor.secondary,
          match.time,
          windowOf(gate.gate),
          kept === null ? 0 : 1,
          (kept ?? cursor).primary,
          (kept ?? cursor).secondary,
          match.payload,
          gate.amount?.toString() ?? null,
          gate.value ?? null,
        )
      }
      insert.flush()
    },

    consumeHits: (kept) => {
      for (const [pk, { primary, secondary }] of kept) consume.run(primary, secondary, pk)
      return (pk) => payloadOf.get(pk)![0]
    },
  })
}
