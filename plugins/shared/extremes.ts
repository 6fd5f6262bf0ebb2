import { formatAmount, formatDuration } from "../../core/plugin/index.ts"

/* Compares a value with the highest and the lowest that it had in a window of time. */

/** A value at one time. */
export interface Point {
  readonly value: bigint
  /** How much of its fall since the point before went to trusted receivers. */
  readonly trusted: bigint
}

/** An earlier point, and what has gone to trusted receivers since. */
export interface Extreme<P extends Point> {
  readonly point: P
  readonly trusted: bigint
}

/**
 * The point from which the last one has lost the largest share, not counting what went to trusted receivers. Without
 * such transfers, that is the highest. With them, what is left after a sweep is still protected by the points after it.
 * Of equal ones, the newest counts.
 *
 * @param points oldest first, at least one
 */
export const highestOf = <P extends Point>(points: ReadonlyArray<P>): Extreme<P> => {
  const now = points.at(-1)!.value
  let best: Extreme<P> = { point: points.at(-1)!, trusted: 0n }
  let trusted = 0n
  for (const point of points.toReversed()) {
    const loss = point.value - trusted - now
    const bestLoss = best.point.value - best.trusted - now
    const isLarger =
      trusted === best.trusted || bestLoss === 0n ? loss > bestLoss : loss * best.point.value > bestLoss * point.value
    if (isLarger) best = { point, trusted }
    trusted += point.trusted
  }
  return best
}

/** Returns the point with the lowest value. Of equal ones, the newest counts. */
export const lowestOf = <P extends Point>(points: ReadonlyArray<P>): P =>
  points.reduce((lowest, point) => (point.value <= lowest.value ? point : lowest))

/** An earlier value that is above the present one, even without what has gone to trusted receivers since. */
export interface Peak<P extends Point> extends Extreme<P> {
  /** When the value ended, in seconds. */
  readonly time: number
}

const PERIODS = 24

/**
 * Carries the peaks of a long window from one point to the next, so that its points need not be kept. Of each 24th of the
 * window, the one that has lost the largest share stays.
 *
 * @param peaks oldest first, and ending with the point before `next`
 */
export const carryPeaks = <P extends Point>(
  peaks: ReadonlyArray<Peak<P>>,
  next: Point & { readonly time: number },
  seconds: number,
): ReadonlyArray<Peak<P>> => {
  const lossOf = ({ point, trusted }: Peak<P>) => point.value - trusted - next.value
  const above = peaks
    .map((peak) => ({ ...peak, trusted: peak.trusted + next.trusted }))
    .filter((peak) => next.time - peak.time <= seconds && lossOf(peak) > 0n)
  const periods = Map.groupBy(above, ({ time }) => Math.floor((time * PERIODS) / seconds))
  return Array.from(periods.values(), (some) =>
    some.reduce((best, peak) => (lossOf(best) * peak.point.value > lossOf(peak) * best.point.value ? best : peak)),
  )
}

/** A share as `93 %` or `1.88 %`. Only all of it is 100 %, and only nothing is 0 %. */
export const percentText = (part: bigint, whole: bigint): string => {
  const hundredths = (part * 20_000n + whole) / (2n * whole)
  if (hundredths === 0n && part > 0n) return "less than 0.01 %"
  return `${formatAmount(hundredths === 10_000n && part < whole ? 9_999n : hundredths, 2)} %`
}

export interface Move {
  readonly from: bigint
  readonly to: bigint
  /** The part of a fall that does not count. */
  readonly trusted: bigint
  /** How long the move took, in ms; null if that is not known. */
  readonly ms: number | null
}

/** Words the move of a value, as in `fell 93 % in 4 min, from 100 ETH to 7 ETH`. */
export const moveText = ({ from, to, trusted, ms }: Move, show: (value: bigint) => string): string =>
  [
    to < from ? "fell" : "rose",
    from > 0n ? ` ${percentText(to < from ? from - to - trusted : to - from, from)}` : "",
    ms === null || ms <= 0 ? "" : ` in ${formatDuration(ms < 60_000 ? ms : Math.round(ms / 60_000) * 60_000, 2)}`,
    `, from ${show(from)} to ${show(to)}`,
    trusted > 0n ? `, not counting ${show(trusted)} to trusted receivers` : "",
  ].join("")
