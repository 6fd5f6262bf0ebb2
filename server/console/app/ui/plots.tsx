import { useState } from "react"
import { counted, formatDuration, formatInteger, formatTime } from "./values.tsx"
import "./plots.css"

const SEVERITIES = ["critical", "warning", "info", "routine"] as const

interface Count extends Partial<Readonly<Record<(typeof SEVERITIES)[number], number>>> {
  readonly time: string
  readonly count: number
}

const MINUTE = 60_000
const DAY = 1_440 * MINUTE

/** The distances that labels of the time axis may have. */
const TICKS_MS = [1 / 60, 5 / 60, 0.25, 1, 2, 5, 15, 30, 60, 120, 360, 720, 1_440, 2_880].map((n) => n * MINUTE)
const MAX_TICKS = 5

const compact = new Intl.NumberFormat("en-US", { notation: "compact" })
const day = new Intl.DateTimeFormat("en-GB", { month: "short", day: "numeric" })
const clock = new Intl.DateTimeFormat("en-GB", { timeStyle: "medium" })

/** A round number that is at least `count`, and whose half is whole. */
const ceiling = (count: number): number => {
  const power = 10 ** Math.floor(Math.log10(Math.max(count, 1)))
  return [2, 4, 6, 8, 10].map((factor) => factor * power).find((top) => top >= count)!
}

export const ticksOf = (from: number, span: number) => {
  const every = TICKS_MS.find((ms) => span / ms <= MAX_TICKS) ?? Math.ceil(span / MAX_TICKS / (7 * DAY)) * 7 * DAY
  const offset = new Date(from).getTimezoneOffset() * MINUTE
  const first = Math.ceil((from - offset) / every) * every + offset
  return Array.from({ length: MAX_TICKS }, (_, i) => first + i * every)
    .filter((time) => time < from + span)
    .map((time) => ({
      left: `${(100 * (time - from)) / span}%`,
      // Noon is on the same day also after the clocks have changed.
      text:
        (time - offset) % DAY === 0 ? day.format(time + DAY / 2) : clock.format(time).slice(0, every < MINUTE ? 8 : 5),
    }))
}

const stepName = (time: string): string => formatTime(Date.parse(time)).replace(":00 ", " ")

/**
 * The bar of one step, with a part for each severity. The most severe is on top, and a single match stays visible
 * beside thousands.
 */
const Bar = ({ step, top }: { readonly step: Count; readonly top: number }) => {
  const parts = { critical: 0, warning: 0, routine: 0, info: step.count, ...step }
  return SEVERITIES.filter((severity) => parts[severity] > 0).map((severity) => (
    <span key={severity} className={`plot-${severity}`} style={{ height: `${(100 * parts[severity]) / top}%` }} />
  ))
}

/** Matches in steps of one length, oldest first. The caption says in words what the bars show. */
export const CountPlot = ({ label, counts }: { readonly label: string; readonly counts: ReadonlyArray<Count> }) => {
  const [pointed, setPointed] = useState(-1)
  const [first, second] = counts
  if (first === undefined) return <p className="muted">No matches</p>
  const from = Date.parse(first.time)
  const step = second === undefined ? 0 : Date.parse(second.time) - from
  const total = counts.reduce((sum, { count }) => sum + count, 0)
  const peak = counts.reduce((a, b) => (b.count > a.count ? b : a))
  const top = ceiling(peak.count)
  const read = counts[pointed]
  const sums = SEVERITIES.map((severity) => ({
    severity,
    sum: (read === undefined ? counts : [read]).reduce((sum, count) => sum + (count[severity] ?? 0), 0),
  })).filter(({ severity }) => counts.some((count) => count[severity]))
  return (
    <figure className="plot" aria-label={label}>
      <figcaption className="row spread">
        <strong>{counted(total, "match", "matches")}</strong>
        <span className="muted">
          {read !== undefined
            ? `${read.count.toLocaleString("en-US")} at ${stepName(read.time)}`
            : total > 0 &&
              step > 0 &&
              `Peak: ${peak.count.toLocaleString("en-US")} in ${formatDuration(step, 2)} at ${stepName(peak.time)}`}
        </span>
      </figcaption>
      <div className="plot-counts" aria-hidden>
        {[top, top / 2, 0].map((count) => (
          <span key={count}>{compact.format(count)}</span>
        ))}
      </div>
      <svg
        aria-hidden
        viewBox={`0 0 ${counts.length} 100`}
        preserveAspectRatio="none"
        onPointerMove={({ clientX, currentTarget }) => {
          const { left, width } = currentTarget.getBoundingClientRect()
          setPointed(Math.floor((counts.length * (clientX - left)) / width))
        }}
        onPointerLeave={() => setPointed(-1)}
      >
        {read !== undefined && <rect x={pointed} width={1} height={100} />}
        <path className="plot-grid" d={[0, 50, 100].map((y) => `M0 ${y}H${counts.length}`).join("")} />
      </svg>
      <div className="plot-bars" aria-hidden>
        {counts.map((one) => (
          <div key={one.time}>
            <Bar step={one} top={top} />
          </div>
        ))}
      </div>
      <div className="plot-times" aria-hidden>
        {step > 0 &&
          ticksOf(from, step * counts.length).map(({ left, text }) => (
            <span key={left} style={{ left }}>
              {text}
            </span>
          ))}
      </div>
      {sums.length > 0 && (
        <p className="plot-legend">
          {sums.map(({ severity, sum }) => (
            <span key={severity}>
              <span className={`plot-${severity}`} /> {formatInteger(sum)} {severity}
            </span>
          ))}
        </p>
      )}
    </figure>
  )
}

interface SparklineProps {
  readonly label: string
  readonly values: ReadonlyArray<number>
  /** The least value at the top, so that noise does not look like a peak. */
  readonly scale?: number
}

/** The shape of some values from zero up, oldest first, in the height of a line of text. */
export const Sparkline = ({ label, values, scale = 1 }: SparklineProps) => {
  const highest = Math.max(0, ...values)
  const shown = values.length === 1 ? [...values, ...values] : values
  const points = shown.map((value, i) => `${i},${(19 - (17 * value) / Math.max(scale, highest)).toFixed(1)}`).join(" ")
  const width = Math.max(1, shown.length - 1)
  return (
    <svg
      className="sparkline"
      role="img"
      aria-label={`${label}: at most ${highest}, last ${values.at(-1) ?? "unknown"}`}
      viewBox={`0 0 ${width} 20`}
      preserveAspectRatio="none"
    >
      <polygon points={`0,19 ${points} ${width},19`} />
      <polyline points={points} />
    </svg>
  )
}
