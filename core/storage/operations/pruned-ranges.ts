/*
 * The primaries in which pruning has removed a monitor's deliveries or feed items. There, nothing shows who got a match.
 *
 * A monitor has one range for each `period`, which is the `effectiveFrom` under which it matched, or -2 for what was
 * before its `effectiveFrom` when it was pruned. So a time in which it was disabled stays free. The ranges outlast the
 * monitor, because one with the same id gives its matches the same ids.
 */
import { all, type Queries, run } from "../queries.ts"
import { anyOf, GREATEST, insertedRows, LEAST, sql } from "../sql.ts"

/** Both ends are included. */
export interface PrimaryRange {
  readonly from: number
  readonly to: number
}

const BEFORE_EFFECT = -2

export const prunedRangeSql = {
  placesOfMatches: sql`SELECT m.monitor, m.primary_pos, (SELECT o.effective_primary FROM monitors o WHERE o.id = m.monitor), m.pk
    FROM matches m WHERE m.pk ${anyOf("$1")}`,
  widenPruned: sql`INSERT INTO pruned_ranges AS r (network, monitor, period, from_primary, to_primary)
    ${insertedRows("text", "bigint", "bigint", "bigint")} ON CONFLICT (network, monitor, period) DO UPDATE
    SET from_primary = ${LEAST}(r.from_primary, excluded.from_primary), to_primary = ${GREATEST}(r.to_primary, excluded.to_primary)`,
  prunedRanges: sql`SELECT from_primary, to_primary FROM pruned_ranges WHERE network = $1 AND monitor = $2`,
}

type PlaceTuple = readonly [monitor: string, primary: number, effective: number | null, pk: number]

/** Where matches are, and where their monitors took effect. */
export const placesOf = (pks: ReadonlyArray<number>) => all<PlaceTuple>(prunedRangeSql.placesOfMatches, pks)

/** Call it before rows of these matches are removed. */
export function* notePruned(network: string, pks: ReadonlyArray<number>): Queries<void> {
  const ranges = new Map<string, [monitor: string, period: number, from: number, to: number]>()
  for (const [monitor, primary, effective] of yield* placesOf(pks)) {
    const period = effective !== null && primary > effective ? effective : BEFORE_EFFECT
    const [, , from = primary, to = primary] = ranges.get(`${period} ${monitor}`) ?? []
    ranges.set(`${period} ${monitor}`, [monitor, period, Math.min(from, primary), Math.max(to, primary)])
  }
  const columns = [0, 1, 2, 3].map((i) => Array.from(ranges.values(), (range) => range[i]!))
  yield* run(prunedRangeSql.widenPruned, network, ...columns)
}

/** The part of a range from the first to the last primary in which rows of a monitor may be pruned; null if there is none. */
export function* prunedWithin(network: string, monitor: string, within: PrimaryRange): Queries<PrimaryRange | null> {
  const ranges = yield* all<[from: number, to: number]>(prunedRangeSql.prunedRanges, network, monitor)
  const overlapping = ranges.filter(([from, to]) => from <= within.to && to >= within.from)
  if (overlapping.length === 0) return null
  return {
    from: Math.max(within.from, Math.min(...overlapping.map(([from]) => from))),
    to: Math.min(within.to, Math.max(...overlapping.map(([, to]) => to))),
  }
}
