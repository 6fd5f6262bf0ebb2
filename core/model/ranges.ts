/* Arithmetic on ranges of primaries, for everything that reads past blocks or reports those that were not read. */

/** A range of primaries. Both ends are included, so it is empty if `from` is after `to`. */
export interface PrimaryRange {
  readonly from: number
  readonly to: number
}

export const byStart = (a: PrimaryRange, b: PrimaryRange): number => a.from - b.from

export const sizeOf = ({ from, to }: PrimaryRange): number => to - from + 1

export const holds = ({ from, to }: PrimaryRange, primary: number): boolean => from <= primary && primary <= to

/** Whether any of the ranges holds a primary. */
export const covers = (ranges: ReadonlyArray<PrimaryRange>, primary: number): boolean =>
  ranges.some((range) => holds(range, primary))

/** Whether all of `inner` lies in `outer`. */
export const contains = (outer: PrimaryRange, inner: PrimaryRange): boolean =>
  outer.from <= inner.from && inner.to <= outer.to

/** The parts of the ranges that lie in `within`. Each keeps its other fields. */
export const clip = <R extends PrimaryRange>(ranges: ReadonlyArray<R>, within: PrimaryRange): Array<R> =>
  ranges
    .map((range) => ({ ...range, from: Math.max(range.from, within.from), to: Math.min(range.to, within.to) }))
    .filter(({ from, to }) => from <= to)

/** From the first to the last primary of `within` that the ranges cover; null if there is none. */
export const overlap = (ranges: ReadonlyArray<PrimaryRange>, within: PrimaryRange): PrimaryRange | null => {
  const parts = clip(ranges, within)
  if (parts.length === 0) return null
  return { from: Math.min(...parts.map(({ from }) => from)), to: Math.max(...parts.map(({ to }) => to)) }
}

/**
 * Sorts ranges, and joins those that overlap or touch. A joined range has the other fields of its first part.
 *
 * @param limit the most ranges. Beyond it, the last range includes the primaries in between.
 */
export const merge = <R extends PrimaryRange>(ranges: ReadonlyArray<R>, limit = Infinity): Array<R> => {
  const merged: Array<R> = []
  for (const range of ranges.toSorted(byStart)) {
    const last = merged.at(-1)
    if (last === undefined || (range.from > last.to + 1 && merged.length < limit)) merged.push(range)
    else merged[merged.length - 1] = { ...last, to: Math.max(last.to, range.to) }
  }
  return merged
}

/** Reduces merged ranges to at most `limit`, by joining them across the smallest gaps. */
export const closeSmallestGaps = (ranges: ReadonlyArray<PrimaryRange>, limit: number): ReadonlyArray<PrimaryRange> => {
  const gaps = ranges.slice(1).map(({ from }, i) => ({ from: ranges[i]!.to + 1, to: from - 1 }))
  const smallest = gaps.toSorted((a, b) => sizeOf(a) - sizeOf(b)).slice(0, Math.max(0, ranges.length - limit))
  return merge([...ranges, ...smallest])
}

/** How many primaries the ranges cover. One that is in several counts once. */
export const countCovered = (ranges: ReadonlyArray<PrimaryRange>): number =>
  merge(ranges).reduce((sum, range) => sum + sizeOf(range), 0)
