/* The numbers in a monitor's samples over time. Thinning only drops points, so each one that is left was really read. */

/**
 * One reading of a number. Its value is in decimal digits, or null for a gap: nothing is known between the points
 * around it.
 */
export type Point = readonly [primary: number, time: number, value: string | null]

export interface MemberHistory {
  /** The member's key. Empty if the monitor has no members. */
  readonly key: string
  /** The time of its newest sample that passed the predicate. */
  hitAt: number | null
  /** For each number of a sample, its points in the order of their primaries. */
  series: Array<Array<Point>>
}

export interface ValueHistory {
  members: Array<MemberHistory>
  /** Primaries whose samples were skipped. They are gaps in each series that has no point there. */
  skipped: Array<number>
}

/** How a history is thinned: `even` gives all times the same detail, and `recent` gives more to newer ones. */
export type Detail = "even" | "recent"

/** The most points of one number, and of a whole monitor. A history is only for plots, so older points are thinned. */
const MAX_POINTS = { series: 1_000, monitor: 12_000 }

/** How long a point is kept: 90 days. */
const KEPT_MS = 90 * 86_400_000

/**
 * How many members a monitor follows from the start, given the numbers in a sample. It follows as many others once they
 * pass its predicate.
 */
export const memberLimit = (numbers: number): number => Math.min(20, Math.floor(48 / numbers))

export const emptyHistory = (): ValueHistory => ({ members: [], skipped: [] })

export const sizeOf = ({ members, skipped }: ValueHistory): number =>
  members.flatMap(({ series }) => series).reduce((sum, { length }) => sum + length, skipped.length)

/**
 * How many steps between samples show a monitor's pace. One or two may be short: a monitor's first samples, and one
 * after a halt of the chain, can come just before the next is due.
 */
const PACE_STEPS = 3

/**
 * Whether samples are missing that no source reported, as while a monitor was disabled. They are regular in either time
 * or primaries, so both must jump.
 */
const followsPause = (points: ReadonlyArray<Point>, next: Point): boolean => {
  const last = points.at(-1)
  if (last?.[2] == null || next[1] - last[1] < 10_000) return false
  const steps = points
    .slice(-3 * PACE_STEPS)
    .flatMap((to, i, recent) => (to[2] === null || recent[i - 1]?.[2] == null ? [] : [{ from: recent[i - 1]!, to }]))
    .slice(-PACE_STEPS)
  const jumps = (part: 0 | 1) => steps.every(({ from, to }) => next[part] - last[part] > 3 * (to[part] - from[part]))
  return steps.length === PACE_STEPS && jumps(0) && jumps(1)
}

/** Inserts a point in order, or replaces that of its primary. A gap never replaces a value. */
const insert = (points: Array<Point>, point: Point): void => {
  const at = points.findLastIndex(([primary]) => primary <= point[0])
  if (points[at]?.[0] !== point[0]) points.splice(at + 1, 0, point)
  else if (point[2] !== null) points[at] = point
}

const insertGap = (points: Array<Point>, primary: number): void => {
  const before = points.findLast((point) => point[0] <= primary)
  if (before?.[2] != null) insert(points, [primary, before[1], null])
}

/**
 * Inserts points into a series in the order of their primaries, with a gap before them if they follow a pause in the
 * samples.
 */
export const addPoints = (points: Array<Point>, added: ReadonlyArray<Point>): void => {
  if (added.length > 0 && followsPause(points, added[0]!)) insertGap(points, added[0]![0] - 1)
  for (const point of added) insert(points, point)
}

export const memberIn = ({ members }: ValueHistory, key: string, numbers: number): MemberHistory => {
  const found = members.find((member) => member.key === key)
  if (found === undefined) members.push({ key, hitAt: null, series: Array.from({ length: numbers }, () => []) })
  return found ?? members.at(-1)!
}

/** Adds the points and skipped primaries of the history `later` to `history`, up to the primary `upTo`. */
export const mergeHistory = (history: ValueHistory, later: ValueHistory, upTo = Infinity): void => {
  history.skipped.push(...later.skipped.filter((primary) => primary <= upTo))
  for (const { key, hitAt, series } of later.members) {
    const valid = series.map((points) => points.filter(([primary]) => primary <= upTo))
    if (valid.every(({ length }) => length === 0)) continue
    const member = memberIn(history, key, series.length)
    member.hitAt = hitAt ?? member.hitAt
    for (const [i, points] of valid.entries()) addPoints(member.series[i]!, points)
  }
}

const exactly = (value: string): bigint | number => (/^-?\d+$/.test(value) ? BigInt(value) : Number(value))

/** The first, lowest, highest and last point, and one gap between two of them that had any. */
const outline = (points: ReadonlyArray<Point>): ReadonlyArray<Point> => {
  if (points.length <= 2) return points
  const known = points.flatMap(([, , value], i) => (value === null ? [] : [{ i, value: exactly(value) }]))
  if (known.length === 0) return points.slice(0, 1)
  const lowest = known.reduce((a, b) => (b.value < a.value ? b : a))
  const highest = known.reduce((a, b) => (b.value > a.value ? b : a))
  const wanted = new Set([known[0]!.i, lowest.i, highest.i, known.at(-1)!.i])
  const kept: Array<Point> = []
  for (const [i, point] of points.entries())
    if (point[2] === null ? kept.at(-1)?.[2] !== null : wanted.has(i)) kept.push(point)
  return kept
}

const thinPoints = (points: Array<Point>, limit: number, detail: Detail): Array<Point> => {
  if (points.length <= limit) return points
  // The newest stay whole, because a reorg may remove the extreme that would stand for them.
  const whole = points.slice(-Math.ceil(limit / 8))
  let older = points.slice(0, -whole.length)
  const first = points[0]![1]
  const last = points.at(-1)![1]
  for (let periods = limit / 2; older.length + whole.length > limit; periods *= 0.7) {
    // Periods are powers of two, so that those of a later thinning contain them.
    const periodOf = ([, time]: Point) => {
      const power = Math.ceil(Math.log2(Math.max(1, last - (detail === "even" ? first : time)) / periods))
      return periods < 0.1 ? "" : `${power} ${Math.floor(time / 2 ** power)}`
    }
    older = [...Map.groupBy(older, periodOf).values()].flatMap(outline)
  }
  return [...older.toSorted((a, b) => a[0] - b[0]), ...whole]
}

const endOf = ({ series }: MemberHistory): number => series[0]!.at(-1)?.[1] ?? 0

/**
 * Drops members and points from a history until it is within its limits. The members that passed the predicate most
 * recently are kept first.
 */
export const thinHistory = (history: ValueHistory, detail: Detail): void => {
  const numbers = history.members[0]?.series.length ?? 1
  const newest = history.members.toSorted((a, b) => endOf(b) - endOf(a))
  const hit = newest.filter(({ hitAt }) => hitAt !== null).toSorted((a, b) => b.hitAt! - a.hitAt!)
  const since = detail === "even" || newest.length === 0 ? 0 : endOf(newest[0]!) - KEPT_MS
  history.members = [...new Set([...hit.slice(0, memberLimit(numbers)), ...newest])]
    .filter((member) => endOf(member) >= since)
    .slice(0, 2 * memberLimit(numbers))
  const limit = Math.min(MAX_POINTS.series, Math.floor(MAX_POINTS.monitor / numbers / history.members.length))
  for (const member of history.members) {
    member.series = member.series.map((points) => {
      for (const primary of history.skipped) insertGap(points, primary)
      const kept = points.filter(([, time]) => time >= since)
      return thinPoints(kept, limit, detail)
    })
  }
  // The first may still have to part this history from an earlier one.
  history.skipped = history.skipped.slice(0, 1)
}
