import { type KeyboardEvent, type PointerEvent, useState } from "react"
import { formatAmount } from "../../../../../core/base/format.ts"
import { ticksOf } from "../plots.tsx"
import { counted, formatTime, visible } from "../values.tsx"
import type { Mark } from "./marks.ts"
import { scaleOf } from "./scale.ts"
import "./value-plots.css"

export interface Series {
  readonly name: string
  readonly decimals: number
  readonly unit: string | null
  readonly points: ReadonlyArray<{ readonly time: string; readonly value: string | null }>
}

interface Props {
  readonly series: Series
  readonly marks: ReadonlyArray<Mark>
  /** The ends of the time axis, in ms. */
  readonly from: number
  readonly to: number
  /** Whether the axis begins at zero, so that a fall looks as large as it is. Its page then names the extremes. */
  readonly isFromZero?: boolean
}

const exactly = (value: string): bigint | number => (/^-?\d+$/.test(value) ? BigInt(value) : Number(value))

const STEPS: Readonly<Record<string, number>> = {
  ArrowLeft: -1,
  ArrowDown: -1,
  ArrowRight: 1,
  ArrowUp: 1,
  PageDown: -20,
  PageUp: 20,
  Home: -Infinity,
  End: Infinity,
}

/** One number over time. It is a slider over its samples, so that keys and screen readers reach each of them. */
export const ValuePlot = ({ series: { name, decimals, unit, points }, marks, from, to, isFromZero }: Props) => {
  const [chosen, choose] = useState<number>()
  const samples = points.flatMap(({ time, value }, i) =>
    value === null
      ? []
      : [
          {
            time: Date.parse(time),
            value: exactly(value),
            begins: points[i - 1]?.value == null,
            ends: points[i + 1]?.value == null,
          },
        ],
  )
  if (samples.length === 0) {
    return (
      <p>
        <strong>{visible(name)}</strong> <span className="muted">has no value in this period.</span>
      </p>
    )
  }
  type Sample = (typeof samples)[number]
  const inUnit = ({ value }: Sample) => Number(value) / 10 ** decimals
  const text = (sample: Sample) =>
    (typeof sample.value === "bigint"
      ? formatAmount(sample.value, decimals)
      : inUnit(sample).toLocaleString("en-US", { maximumSignificantDigits: 17 })) + (unit ? ` ${visible(unit)}` : "")
  const lowest = samples.reduce((a, b) => (b.value < a.value ? b : a))
  const highest = samples.reduce((a, b) => (b.value > a.value ? b : a))
  const { labels, y } = scaleOf(isFromZero ? Math.min(0, inUnit(lowest)) : inUnit(lowest), inUnit(highest))
  const x = (time: number) => Math.max(0, Math.min(100, (100 * (time - from)) / (to - from)))
  const place = (sample: Sample) => `${x(sample.time).toFixed(2)} ${y(inUnit(sample)).toFixed(2)}`
  const last = samples.length - 1
  const index = Math.min(chosen ?? last, last)
  const read = samples[index]!
  const mark = marks.find((one) => read.time === one.from || (read.time > one.from && read.time < one.to))
  const when = formatTime(read.time) + (mark === undefined ? "" : mark.isAlert ? ", in an alert" : ", matched")
  const gaps = samples.filter(({ begins }) => begins).length - 1

  const point = ({ clientX, clientY, currentTarget }: PointerEvent) => {
    const { left, top, width, height } = currentTarget.getBoundingClientRect()
    // Height counts a little, so that a finger can hit the tip of a spike.
    const distances = samples.map(
      (one) =>
        Math.abs(left + (x(one.time) * width) / 100 - clientX) +
        Math.abs(top + (y(inUnit(one)) * height) / 100 - clientY) / 8,
    )
    choose(distances.indexOf(Math.min(...distances)))
  }
  const move = (event: KeyboardEvent) => {
    const step = STEPS[event.key]
    if (step === undefined || event.altKey || event.metaKey) return
    event.preventDefault()
    choose(Math.max(0, Math.min(last, index + step)))
  }

  return (
    <figure className="plot value-plot" aria-label={visible(name)}>
      <figcaption>
        <span className="value-name">{visible(name)}</span>
        <strong>{text(read)}</strong>
        <span className="hint">{when}</span>
      </figcaption>
      <div className="plot-counts" aria-hidden>
        {labels.map((label) => (
          <span key={label}>{label}</span>
        ))}
      </div>
      <div
        className="value-area"
        role="slider"
        tabIndex={0}
        aria-label={`Samples of ${visible(name)}`}
        aria-valuemin={0}
        aria-valuemax={last}
        aria-valuenow={index}
        aria-valuetext={`${text(read)} at ${when}`}
        onPointerDown={point}
        onPointerMove={point}
        onPointerLeave={({ pointerType }) => pointerType === "mouse" && choose(undefined)}
        onBlur={() => choose(undefined)}
        onKeyDown={move}
      >
        <svg aria-hidden viewBox="0 0 100 100" preserveAspectRatio="none">
          <path className="plot-grid" d={labels.map((_, i) => `M0 ${(100 * i) / (labels.length - 1)}H100`).join("")} />
          <path
            className="value-alerts"
            d={marks.map((one) => `M${x(one.from)} -6H${x(one.to)}V100H${x(one.from)}z`).join("")}
          />
          <path className="value-marks" d={marks.map((one) => `M${x(one.from)} -6H${x(one.to)}`).join("")} />
          <path className="value-line" d={samples.map((one) => (one.begins ? "M" : "L") + place(one)).join("")} />
          <path
            className="value-dots"
            d={samples.map((one) => (one.begins && one.ends ? `M${place(one)}h0` : "")).join("")}
          />
          {chosen !== undefined && <path className="value-cursor" d={`M${x(read.time)} 0V100`} />}
          <path className="value-read" d={`M${place(read)}h0`} />
        </svg>
      </div>
      <div className="plot-times" aria-hidden>
        {ticksOf(from, to - from).map((tick) => (
          <span key={tick.left} style={{ left: tick.left }}>
            {tick.text}
          </span>
        ))}
      </div>
      <p className="hint">
        {!isFromZero && (lowest === highest ? "No change." : `Lowest ${text(lowest)}, highest ${text(highest)}.`)}
        {gaps > 0 && ` The line has ${counted(gaps, "gap")}.`}
        {points.at(-1)!.value === null && <strong> The newest sample has no value.</strong>}
      </p>
    </figure>
  )
}
