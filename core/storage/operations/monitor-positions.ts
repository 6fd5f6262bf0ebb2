/* Finds the next feed positions of some monitors by their index, so that the items of other monitors cost nothing. */
import { columnsOf, rowOf } from "../columns.ts"
import { MatchEntity } from "../entities/rows.ts"
import type { Queries } from "../queries.ts"
import { indexedBy, type Sql, sql } from "../sql.ts"

/** A network's feed positions with `after` < position <= `upTo`, and the end from which they are read. */
export interface PositionRange {
  readonly network: string
  readonly after: number
  readonly upTo: number
  readonly newestFirst: boolean
  /** Also covers the matches that pruning has spared, at their former positions. A scan takes them whatever their text. */
  readonly withSpared?: boolean
}

const m = columnsOf(MatchEntity)
const MATCHED = rowOf({ position: m.position.narrow<number>(), monitor: m.monitor })
const RETRACTED = rowOf({ position: m.endedPosition.narrow<number>(), monitor: m.monitor })

/** Selects the first `$4` rows of each of the monitors `$5`. */
const ofEach = (row: Sql, index: string, position: string, order: "ASC" | "DESC"): Sql => {
  const ofOne = (monitor: string) => sql`SELECT ${row} FROM matches ${indexedBy(index)}
    WHERE network = $1 AND ${position} > $2 AND ${position} <= $3 AND monitor = ${monitor}
    ORDER BY ${position} ${order} LIMIT $4`
  return {
    sqlite: ofOne("$5").sqlite,
    postgres: `SELECT n.* FROM unnest($5::text[]) u(id) CROSS JOIN LATERAL (${ofOne("u.id").postgres}) n`,
  }
}

export const monitorPositionSql = {
  oldestPositions: ofEach(MATCHED, "matches_monitor_position", "position", "ASC"),
  newestPositions: ofEach(MATCHED, "matches_monitor_position", "position", "DESC"),
  oldestRetractions: ofEach(RETRACTED, "matches_monitor_ended", "ended_position", "ASC"),
}

/** Reads a few positions of each monitor, and then more and more of those that can still add to the first `limit`. */
function* firstPositions(
  statement: Sql,
  { network, after, upTo, newestFirst }: PositionRange,
  limit: number,
  monitors: ReadonlyArray<string>,
): Queries<ReadonlyArray<number>> {
  const sign = newestFirst ? -1 : 1
  let positions: ReadonlyArray<number> = []
  let open = monitors
  for (let each = Math.ceil(limit / monitors.length); open.length > 0; each = Math.min(each * 2, limit)) {
    const read = yield* MATCHED.all(statement, network, after, upTo, each, open)
    const known = new Set([...positions, ...read.map(({ position }) => position)])
    positions = [...known].toSorted((a, b) => sign * (a - b)).slice(0, limit)
    const end = sign * (positions[limit - 1] ?? sign * Infinity)
    open = Array.from(Map.groupBy(read, ({ monitor }) => monitor))
      .filter(([, rows]) => rows.length === each && rows.every(({ position }) => sign * position < end))
      .map(([monitor]) => monitor)
  }
  return positions
}

/**
 * The first `limit` rows of these monitors in a range, in its order.
 * @param statement one of `monitorPositionSql`
 * @param rowsAt reads the rows at the positions that were found
 */
export function* firstOfMonitors<Row extends { readonly position: number }>(
  statement: Sql,
  range: PositionRange,
  limit: number,
  monitors: ReadonlyArray<string>,
  rowsAt: (positions: ReadonlyArray<number>) => Queries<ReadonlyArray<Row>>,
): Queries<ReadonlyArray<Row>> {
  const positions = yield* firstPositions(statement, range, limit, monitors)
  const rows = positions.length === 0 ? [] : yield* rowsAt(positions)
  // Some were trimmed meanwhile, and a short result would pass for the end of the range.
  if (rows.length < positions.length) return yield* firstOfMonitors(statement, range, limit, monitors, rowsAt)
  return rows.toSorted((a, b) => (range.newestFirst ? b.position - a.position : a.position - b.position))
}

/** Selects the rows of the network `$1` at the positions `$2`. */
export const atPositions = (row: Sql, index: string, position: string): Sql => ({
  sqlite: `SELECT ${row.sqlite} FROM matches INDEXED BY ${index} WHERE network = $1 AND ${position} = $2`,
  postgres: `SELECT n.* FROM unnest($2::bigint[]) u(at) CROSS JOIN LATERAL (SELECT ${row.postgres} FROM matches
    WHERE network = $1 AND ${position} BETWEEN u.at AND u.at ORDER BY ${position} LIMIT 1) n`,
})
