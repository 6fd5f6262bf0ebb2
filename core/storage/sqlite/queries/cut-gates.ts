import type { Cursor } from "../../../model/cursor.ts"
import { type Native, rows } from "../native.ts"
import { sql } from "./sql.ts"

/**
 * Rolls back gates: removes the hits after a cursor. The remaining hits of retracted emissions are held again if they
 * belong to their monitor's current revision. Changes up to `limit` rows and returns their number.
 */
export const makeCutGates = (native: Native) => {
  const deleteAfter = native.prepare(sql.deleteHitsAfter)
  const survivors = rows<readonly [pk: number, isCurrent: number]>(native, sql.survivors)
  const deleteHit = native.prepare(sql.deleteHit)
  const holdHit = native.prepare(sql.holdHit)

  return (network: string, { primary, secondary }: Cursor, limit: number): number => {
    const removed = deleteAfter.run(network, primary, secondary, limit).changes
    const cut = removed === limit ? [] : survivors.all(network, primary, secondary, limit - removed)
    for (const [pk, isCurrent] of cut) (isCurrent === 1 ? holdHit : deleteHit).run(pk)
    return removed + cut.length
  }
}
