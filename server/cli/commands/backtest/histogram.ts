import type { BacktestProgress } from "../../../../core/history/backtest/for-server.ts"
import { formatCount } from "../../../../core/base/for-server.ts"
import { durationMs, type PositionNoun } from "../../../../core/model/for-server.ts"
import type { ShownMatch } from "./items.ts"

const ROWS = 14
const BAR = 40

const PERIODS = ["1s", "5s", "15s", "1m", "5m", "15m", "1h", "3h", "6h", "12h", "1d", "2d", "7d", "30d", "90d", "365d"]

/** A time in UTC, to the second. */
export const timeText = (ms: number): string => new Date(ms).toISOString().slice(0, 19).replace("T", " ")

interface Axis {
  readonly heading: string
  readonly first: number
  readonly last: number
  readonly step: number
  readonly placeOf: (match: ShownMatch) => number
  readonly label: (place: number) => string
}

const axisOf = ({ from, to, fromTime, toTime }: BacktestProgress, noun: PositionNoun): Axis => {
  const period =
    fromTime === null || toTime === null || toTime < fromTime
      ? undefined
      : PERIODS.find((one) => toTime - fromTime < durationMs(one) * ROWS)
  if (period === undefined) {
    const step = 10 ** Math.max(0, Math.ceil(Math.log10((to - from + 1) / ROWS)))
    const heading = step === 1 ? `Matches per ${noun}` : `Matches per ${formatCount(step)} ${noun}s`
    return { heading, first: from, last: to, step, placeOf: ({ block }) => block, label: String }
  }
  const length = period.endsWith("d") ? 10 : period.endsWith("s") ? 19 : 16
  return {
    heading: `Matches per ${period}`,
    first: fromTime!,
    last: toTime!,
    step: durationMs(period),
    placeOf: ({ time }) => time ?? toTime!,
    label: (time) => timeText(time).slice(0, length),
  }
}

/** Counts matches by round periods of time, or by blocks if their times are not known. */
export class Histogram {
  readonly #axis: Axis
  readonly #counts: Array<number>

  constructor(range: BacktestProgress, noun: PositionNoun) {
    this.#axis = axisOf(range, noun)
    this.#counts = Array.from({ length: this.#rowOf(this.#axis.last) + 1 }, () => 0)
  }

  #rowOf(place: number): number {
    const { first, last, step } = this.#axis
    return Math.floor(Math.min(last, Math.max(first, place)) / step) - Math.floor(first / step)
  }

  add(match: ShownMatch): void {
    this.#counts[this.#rowOf(this.#axis.placeOf(match))]!++
  }

  get lines(): ReadonlyArray<string> {
    const { heading, first, last, step, label } = this.#axis
    const most = Math.max(1, ...this.#counts)
    const rows = this.#counts.map((count, row) => {
      const name = label((Math.floor(first / step) + row) * step).padStart(label(last).length)
      const bar = "█".repeat(Math.ceil((BAR * count) / most))
      return `  ${name}  ${formatCount(count).padStart(formatCount(most).length)}  ${bar}`.trimEnd()
    })
    return [heading, ...rows]
  }
}
