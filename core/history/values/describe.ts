import { type MatchOrigin, wordsOf } from "../../flow/message/words.ts"
import type { Plotted } from "../../flow/pipeline/values/plotted.ts"
import type { Point, ValueHistory } from "../../model/value-history.ts"

/** One point in the history of a number that a monitor samples. */
export interface ValuePoint {
  /** The primary at which the value was read, which on a chain is the block. */
  readonly primary: number
  /** The primary's time in ms since 1970. */
  readonly time: number
  /** The value as it was read, without `decimals` applied. Null marks a gap. */
  readonly value: string | null
}

/** One number of a monitor's samples over time. */
export interface ValueSeries {
  readonly name: string
  readonly decimals: number
  readonly unit: string | null
  readonly points: ReadonlyArray<ValuePoint>
}

/** The history of one member of a monitor. */
export interface MemberValues {
  readonly monitor: string
  /** The member's key, or null if the monitor has no members. */
  readonly key: string | null
  /** The key's name in its network, or else a short form. */
  readonly label: string | null
  readonly series: ReadonlyArray<ValueSeries>
}

/** Selects the values of one member or period. Times are in ms since 1970. */
export interface ValuesFilter {
  readonly key?: string
  readonly since?: number
  readonly until?: number
}

/** Gives a history the names and units that its monitor has now. */
export const describeValues = (
  { members }: ValueHistory,
  { paths, showKey }: Plotted,
  origin: MatchOrigin & { readonly monitor: object },
  { key: wanted, since = -Infinity, until = Infinity }: ValuesFilter = {},
): ReadonlyArray<MemberValues> => {
  const words = wordsOf(origin)
  const headings = paths.map((path) => {
    const { decimals = 0, unit = null } = words.unit(path)
    return { name: path.slice(1).join(".") || path[0]!, decimals, unit }
  })
  const within = (points: ReadonlyArray<Point>) =>
    points.flatMap(([primary, time, value]) => (time >= since && time <= until ? [{ primary, time, value }] : []))
  const keys = wanted === undefined ? null : [wanted, origin.source?.address.parse(wanted.trim())]
  return members
    .filter(({ key }) => keys?.includes(key) !== false)
    .map(({ key, series }) => ({
      monitor: origin.monitor.id,
      key: key === "" ? null : showKey(key),
      label: key === "" ? null : words.label(showKey(key)),
      series: headings.map((heading, i) => ({ ...heading, points: within(series[i]!) })),
    }))
}
