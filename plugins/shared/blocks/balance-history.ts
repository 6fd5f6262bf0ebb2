import { BigInt as BigInts, Schema } from "effect"
import { carryPeaks, highestOf } from "../extremes.ts"

/* What a balance was within a window of time, for chains whose transactions show it. Its size is bounded. */

/**
 * The most points of a history. With more losses in one window, a fall can come out about one percentage point too
 * small.
 */
const MAX_POINTS = 64
const MAX_ACCOUNTS = 32

const Amount = Schema.BigIntFromString

/** A balance at one point of its history. `time` is the last at which the balance is known to have had this value. */
const Point = Schema.Struct({ value: Amount, trusted: Amount, primary: Schema.Int, time: Schema.Int })
type Point = typeof Point.Type

export const History = Schema.Struct({
  decimals: Schema.Int,
  /** The balance is the sum of the accounts that were seen in the window. */
  accounts: Schema.Array(Schema.Struct({ account: Schema.String, value: Amount, time: Schema.Int })),
  /**
   * The points of the balance, oldest first. The last is the balance now, and something was lost after each of the
   * others.
   */
  points: Schema.Array(Point),
  /** Higher balances of a long window, oldest first. `trusted` is all that has gone to trusted receivers since. */
  peaks: Schema.optionalKey(Schema.Array(Point)),
  /**
   * The largest recent fall in percent, and its time. It is replaced by one as large, or once it has left the window.
   */
  worst: Schema.Struct({ percent: Schema.Int, time: Schema.Int }),
})
export type History = typeof History.Type

export const NO_HISTORY: History = { decimals: 0, accounts: [], points: [], worst: { percent: 0, time: 0 } }

/** What one transaction does to a balance. */
export interface Step {
  readonly decimals: number
  readonly accounts: ReadonlyArray<{ readonly account: string; readonly before: bigint; readonly after: bigint }>
  /** How much of the balance's fall in this transaction went to trusted receivers. */
  readonly trusted: bigint
}

const totalOf = (accounts: ReadonlyArray<{ readonly value: bigint }>) =>
  BigInts.sumAll(accounts.map(({ value }) => value))

export const changeOf = ({ accounts }: Pick<Step, "accounts">): bigint =>
  BigInts.sumAll(accounts.map(({ before, after }) => after - before))

/** The balance now, and its largest fall in the window. */
export const fallOf = ({ points }: Pick<History, "points">) => {
  const { point, trusted } = highestOf(points)
  const balance = points.at(-1)!.value
  const fall = point.value - trusted - balance
  return { balance, point, trusted, fall, percent: fall === 0n ? 0 : Number((fall * 100n) / point.value) }
}

/**
 * Appends a point, and drops the earlier ones since which nothing was lost: any later fall is at least as large a share
 * of the new one.
 */
const append = (points: Array<Point>, point: Point): void => {
  let { trusted } = point
  while (points.length > 0 && points.at(-1)!.value - trusted <= point.value) trusted += points.pop()!.trusted
  points.push({ ...point, trusted })
}

/** Drops the point around which the smallest share was lost. The first stays, so no number of steps hides a fall. */
const thin = (points: Array<Point>): void => {
  const shares = points.slice(1, -1).map(({ value, trusted }, i) => {
    const earlier = points[i]!
    const later = points[i + 2]!
    return Number(earlier.value - trusted - later.trusted - later.value) / Number(value + 1n)
  })
  const at = 1 + shares.indexOf(Math.min(...shares))
  points.splice(at, 2, { ...points[at + 1]!, trusted: points[at]!.trusted + points[at + 1]!.trusted })
}

export const worstSince = ({ worst }: History, time: number): number => (worst.time >= time ? worst.percent : 0)

/** @param peaks ending with the balance before `next` */
const peaksAfter = (peaks: ReadonlyArray<Point>, next: Point, windowMs: number): ReadonlyArray<Point> =>
  carryPeaks(
    peaks.map((point) => ({ point, trusted: point.trusted, time: point.time / 1000 })),
    { ...next, time: next.time / 1000 },
    windowMs / 1000,
  ).map(({ point, trusted }) => ({ ...point, trusted }))

export const afterStep = (
  history: History,
  step: Step,
  at: Pick<Point, "primary" | "time">,
  windowMs: number,
  longWindowMs?: number,
): History => {
  const since = at.time - windowMs
  const touched = new Set(step.accounts.map(({ account }) => account))
  const untouched = history.accounts.filter(({ account }) => !touched.has(account))
  const others = untouched
    .filter(({ time, value }) => time >= since && value > 0n)
    .toSorted((a, b) => BigInts.Order(b.value, a.value))
    .slice(0, MAX_ACCOUNTS)
  const found = step.accounts.filter(({ account }) => history.accounts.every((known) => known.account !== account))
  // An account that is found or forgotten has not moved, so the earlier points change with it.
  const shift = BigInts.sumAll(found.map(({ before }) => before)) + totalOf(others) - totalOf(untouched)
  const shifted = (point: Point) => ({ ...point, value: BigInts.max(0n, point.value + shift) })
  const points = history.points.filter(({ time }) => time >= since).map(shifted)

  const accounts = [...others, ...step.accounts.map(({ account, after }) => ({ account, value: after, time: at.time }))]
  const before = { ...at, value: totalOf(accounts) - changeOf(step), trusted: 0n }
  const after = { ...at, value: totalOf(accounts), trusted: step.trusted }
  append(points, before)
  append(points, after)
  while (points.length > MAX_POINTS) thin(points)
  const { percent } = fallOf({ points })
  const worst = percent >= worstSince(history, since) ? { percent, time: at.time } : history.worst
  const peaks = longWindowMs && peaksAfter([...(history.peaks ?? []).map(shifted), before], after, longWindowMs)
  return { decimals: step.decimals, accounts, points, ...(peaks && { peaks }), worst }
}

/** Returns the time of the last loss in a history, or null if the history holds none. */
export const lastLossOf = ({ points }: History): number | null => points.at(-2)?.time ?? null

export const withoutLosses = (history: History): History => ({
  ...history,
  points: history.points.slice(-1),
  worst: NO_HISTORY.worst,
})
