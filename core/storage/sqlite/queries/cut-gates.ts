import type { Cursor } from "../../../model/cursor.ts"
import { type Native, rows } from "../native.ts"
import { sql } from "./sql.ts"
import { rollBackStates } from "../../alerts/states.ts"
import { makeRunner } from "./runner.ts"

/**
 * Rolls back gates: removes the hits and alert rows after a cursor. The remaining hits of retracted emissions are held again if they
 * belong to their monitor's current revision. Changes up to `limit` rows and returns their number.
 */
export const makeCutGates = (native: Native) => {
  const { runQueries } = makeRunner(native)
  const deleteAfter = native.prepare(sql.deleteHitsAfter)
  const survivors = rows<readonly [pk: number, isCurrent: number]>(native, sql.survivors)
  const deleteHit = native.prepare(sql.deleteHit)
  const holdHit = native.prepare(sql.holdHit)

  return (network: string, { primary, secondary }: Cursor, limit: number): number => {
    const removed = deleteAfter.run(network, primary, secondary, limit).changes
    const cut = removed === limit ? [] : survivors.all(network, primary, secondary, limit - removed)
    for (const [pk, isCurrent] of cut) (isCurrent === 1 ? holdHit : deleteHit).run(pk)
    const changed = removed + cut.length
    return changed + runQueries(rollBackStates(network, { primary, secondary }, limit - changed))
  }
}
