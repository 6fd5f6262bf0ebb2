import { useState } from "react"
import { Select } from "../fields.tsx"
import { counted, visible } from "../values.tsx"
import { type Marked, marksOf, MAX_MARKED } from "./marks.ts"
import { type Series, ValuePlot } from "./plot.tsx"

interface Props {
  /** The members with their numbers; at least one. */
  readonly members: ReadonlyArray<{
    readonly key: string | null
    readonly label: string | null
    readonly series: ReadonlyArray<Series>
  }>
  readonly matches: ReadonlyArray<Marked>
  /** Whether there are older matches than these. */
  readonly hasMore: boolean
  /** The time axis reaches at least this far, so that samples which have stopped leave a gap. */
  readonly until?: number
}

/** The numbers of one member at a time, on a shared time axis, with its alerts. */
export const ValuePlots = ({ members, matches, hasMore, until = 0 }: Props) => {
  const [chosen, choose] = useState(members[0]!.key)
  const { key, series } = members.find((member) => member.key === chosen) ?? members[0]!
  const times = series
    .flatMap(({ points }) => [...points.slice(0, 1), ...points.slice(-1)])
    .map(({ time }) => Date.parse(time))
  const to = Math.max(until, ...times)
  const from = Math.min(to - 10_000, ...times)
  const marks = marksOf(matches).filter((mark) => (mark.key ?? key) === key && mark.to >= from)
  const isAlert = marks.some((mark) => mark.isAlert)
  return (
    <div className="value-plots">
      {key !== null && (
        <Select
          label="Member"
          description={members.length > 2 && "Of many members, only the first few and those with recent hits are kept."}
          options={members.map((member) => ({ value: member.key ?? "", label: visible(member.label ?? "") }))}
          value={key}
          onChange={choose}
        />
      )}
      <div className="columns">
        {series.map((one) => (
          <ValuePlot key={`${key} ${one.name}`} series={one} marks={marks} from={from} to={to} />
        ))}
      </div>
      {(marks.length > 0 || hasMore) && (
        <p className="hint value-legend" data-alerts={isAlert || undefined}>
          {isAlert ? counted(marks.length, "alert") : counted(marks.length, "match", "matches")}
          {hasMore && `. Only the monitor's newest ${MAX_MARKED} matches are marked.`}
        </p>
      )}
    </div>
  )
}
