import { useState } from "react"
import { Button } from "../../ui/button.tsx"
import { Select, TextField } from "../../ui/fields.tsx"
import { localValue, TimeField } from "../../ui/time-field.tsx"
import type { Range } from "./run-backtest.ts"

const PERIODS = [
  { value: "100", label: "Last 100 blocks" },
  { value: "1000", label: "Last 1,000 blocks" },
  { value: "1h", label: "Last hour" },
  { value: "1d", label: "Last day" },
  { value: "7d", label: "Last 7 days" },
  { value: "30d", label: "Last 30 days" },
  { value: "dates", label: "Between dates" },
  { value: "blocks", label: "Between blocks" },
]

type Ends = Readonly<Record<"from" | "to" | "since" | "until", string>>

/** Strips the separators from a block number. Blocks are shown with grouped digits, and pasted that way. */
const digitsOf = (text: string): string => text.replaceAll(/[\s,_#]/g, "")

const read = (period: string, ends: Ends): { readonly range?: Range; readonly errors?: Partial<Ends> } => {
  if (period === "blocks") {
    const from = digitsOf(ends.from)
    const to = digitsOf(ends.to)
    if (!/^\d+$/.test(from)) return { errors: { from: "Enter the number of a block." } }
    if (to === "") return { range: { from } }
    if (!/^\d+$/.test(to)) return { errors: { to: "Enter the number of a block, or nothing for the newest." } }
    return BigInt(to) < BigInt(from) ? { errors: { to: "This is before the first block." } } : { range: { from, to } }
  }
  if (period !== "dates") return { range: { last: period } }
  // The last minute is included.
  const since = Date.parse(ends.since)
  const until = Date.parse(ends.until) + 59_999
  if (Number.isNaN(since)) return { errors: { since: "Enter a date and a time." } }
  if (!(until > since)) return { errors: { until: "Enter a date and a time after the start." } }
  return { range: { since: new Date(since).toISOString(), until: new Date(until).toISOString() } }
}

interface Props {
  readonly isRunning: boolean
  readonly onStart: (range: Range) => void
  readonly onCancel: () => void
}

/** Chooses the blocks of a backtest, and starts it. */
export const BacktestRange = ({ isRunning, onStart, onCancel }: Props) => {
  const [period, setPeriod] = useState("1000")
  const [ends, setEnds] = useState<Ends>(() => ({
    from: "",
    to: "",
    since: localValue(Date.now() - 86_400_000),
    until: localValue(Date.now()),
  }))
  const [errors, setErrors] = useState<Partial<Ends>>()
  const start = () => {
    const result = read(period, ends)
    setErrors(result.errors)
    if (result.range !== undefined) onStart(result.range)
  }
  const field = (name: keyof Ends) => ({
    value: ends[name],
    error: errors?.[name],
    onChange: (value: string) => (setEnds({ ...ends, [name]: value }), setErrors(undefined)),
  })
  return (
    <div className="row">
      <Select label="Period" isLabelHidden options={PERIODS} value={period} onChange={setPeriod} />
      {(period === "dates" || period === "blocks") && (
        // Enter would otherwise save the monitor.
        <div
          className="backtest-ends"
          onKeyDownCapture={(event) => event.key === "Enter" && (event.preventDefault(), start())}
        >
          {period === "dates" ? (
            <>
              <TimeField label="Start" {...field("since")} />
              <TimeField label="End" {...field("until")} />
            </>
          ) : (
            <>
              <TextField label="First block" inputMode="numeric" {...field("from")} />
              <TextField label="Last block" inputMode="numeric" placeholder="The newest" {...field("to")} />
            </>
          )}
        </div>
      )}
      <Button onPress={isRunning ? onCancel : start}>{isRunning ? "Cancel the backtest" : "Run a backtest"}</Button>
    </div>
  )
}
