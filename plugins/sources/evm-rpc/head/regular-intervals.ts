/** Intervals are regular if this fraction of them is within `TOLERANCE` of their median. */
const REGULAR_PART = 2 / 3
const TOLERANCE = 1 / 3

/** The median of at least one interval, and the intervals that are close to it. Null if too few are. */
export const regularIntervals = <A>(intervals: ReadonlyArray<A>, msOf: (interval: A) => number) => {
  const median = intervals.map(msOf).toSorted((a, b) => a - b)[intervals.length >> 1]!
  const usual = intervals.filter((interval) => Math.abs(msOf(interval) - median) <= TOLERANCE * median)
  return usual.length >= REGULAR_PART * intervals.length ? { median, usual } : null
}
