import { Effect } from "effect"
import type { Cursor } from "../../../model/cursor.ts"
import type { QueryFailed } from "../error.ts"
import type { Group } from "../group.ts"
import { sql } from "./sql.ts"
import { rollBackStates } from "../../alerts/states.ts"
import { runQueries } from "./runner.ts"

/**
 * Rolls back gates: removes the hits and alert rows after a cursor. The remaining hits of retracted emissions are held again if they
 * belong to their monitor's current revision. Changes up to `limit` rows and returns their number.
 */
export const cutGates = Effect.fnUntraced(function* (
  { session, network }: Group,
  { primary, secondary }: Cursor,
  limit: number,
): Effect.fn.Return<number, QueryFailed> {
  const removed = yield* session.run(sql.deleteHitsAfter, [network.id, primary, secondary, limit])
  if (removed === limit) return removed
  const survivors = yield* session.all<readonly [pk: number, isCurrent: number]>(sql.survivors, [
    network.id,
    primary,
    secondary,
    limit - removed,
  ])
  const of = (wanted: 0 | 1) => survivors.flatMap(([pk, isCurrent]) => (isCurrent === wanted ? [pk] : []))
  const [foreign, held] = [of(0), of(1)]
  if (foreign.length > 0) yield* session.run(sql.deleteHits, [foreign])
  if (held.length > 0) yield* session.run(sql.holdHits, [held])
  const changed = removed + survivors.length
  return changed + (yield* runQueries(session, rollBackStates(network.id, { primary, secondary }, limit - changed)))
})
