import { type Columns, computed, rowOf } from "../columns.ts"
import type { Queries } from "../queries.ts"
import { type Sql, sql } from "../sql.ts"

/** One pass of a sweep, which began at the oldest row. */
export interface Pass {
  /** How many of the scanned rows had to stay. */
  kept: number
  readonly startedAt: number
}

/**
 * Whether a sweep that has reached the newest row begins again. If more than a page of rows had to stay, it first waits
 * for a minute, 1 ms for each of them, or `pauseMs`, whichever is longest. Until then it scans only newer rows.
 */
export const isRescanDue = ({ kept, startedAt }: Pass, page: number, now: number, pauseMs = 0): boolean =>
  kept <= page || now - startedAt >= Math.max(60_000, kept, pauseMs)

/**
 * The pause between scans of the events that had to stay. Failed deliveries can keep any number of them for good, and
 * it does no harm if an event outlasts its retention by a hundredth: 100 minutes after 7 days.
 */
export const keptEventsPauseMs = (retentionMs: number): number => retentionMs / 100

/** A row's position in the order of a sweep. */
type Place = readonly [first: number, second: number, third: number]

/** A scanned row: its position, and whether it can be removed. */
interface SweptRow {
  readonly place: Place
  readonly isOver: boolean
}

/** The fields of a `SweptRow`. */
export const sweptAt = (
  [first, second, third]: readonly [Columns<number>, Columns<number>, Columns<number>],
  isOver: Sql | string,
) => ({
  place: rowOf({ first, second, third }).map((row): Place => [row.first, row.second, row.third]),
  isOver: computed(sql`CAST(${isOver} AS integer)`).map(Boolean),
})

/** The result of scanning one page. `over` holds the rows to remove. */
export interface Swept<Row = SweptRow> {
  readonly over: ReadonlyArray<Row>
  readonly scanned: number
  /** Whether this was the last page. */
  readonly atEnd: boolean
}

interface SweepOptions<Row> {
  /** Further parameters of the statement. */
  readonly others?: ReadonlyArray<number>
  /** The least time between two scans of many rows that had to stay, in ms. */
  readonly pauseMs?: number
  /** Chooses the rows to remove among those that the statement marks. */
  readonly narrow?: (rows: ReadonlyArray<Row>) => Queries<ReadonlyArray<Row>>
}

const START: Place = [Number.MIN_SAFE_INTEGER, 0, 0]

/**
 * Scans for removable rows, and remembers per network where to resume. Many old rows may have to stay, so a bounded scan
 * cannot start at the oldest row every time.
 * @param statement selects `columns`. Parameters: network, bound, place, limit, then any others.
 */
export const makeSweep = <Row extends SweptRow>(columns: Columns<Row>, statement: Sql) => {
  const sweeps = new Map<string, Pass & { place: Place }>()

  /** How many rows have had to stay in the present pass over a network. */
  const keptIn = (network: string): number => sweeps.get(network)?.kept ?? 0

  function* scan(
    network: string,
    bound: number,
    limit: number,
    now: number,
    { others = [], pauseMs, narrow }: SweepOptions<Row> = {},
  ): Queries<Swept<Row>> {
    const sweep = sweeps.get(network) ?? { place: START, kept: 0, startedAt: now }
    const found = yield* columns.all(statement, network, bound, ...sweep.place, limit, ...others)
    const marked = found.filter((row) => row.isOver)
    const over = narrow === undefined ? marked : yield* narrow(marked)
    sweep.kept += found.length - over.length
    const last = found.at(-1)
    if (last !== undefined) sweep.place = last.place
    const atEnd = found.length < limit
    if (atEnd && isRescanDue(sweep, limit, now, pauseMs)) sweeps.delete(network)
    else sweeps.set(network, sweep)
    return { over, scanned: found.length, atEnd }
  }

  return { scan, keptIn }
}
