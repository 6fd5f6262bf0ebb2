import { Label, Radio, RadioGroup } from "react-aria-components"
import { localValue, TimeField } from "../../ui/time-field.tsx"
import "./silences.css"

/** When a silence starts. `at` is the value of a `TimeField`. */
export type Start = "now" | "tomorrow" | { readonly at: string }

const nextMidnight = (now: number): number => {
  const today = new Date(now)
  return new Date(today.getFullYear(), today.getMonth(), today.getDate() + 1).getTime()
}

/** The time at which a silence starts, in ms, or NaN while a time is incomplete. */
export const startTime = (start: Start, now: number): number => {
  if (typeof start === "object") return Date.parse(start.at)
  return start === "now" ? now : nextMidnight(now)
}

interface Props {
  readonly value: Start
  readonly onChange: (start: Start) => void
  readonly error?: string
}

export const StartField = ({ value, onChange, error }: Props) => {
  const isExact = typeof value === "object"
  const choose = (choice: string) =>
    onChange(choice === "now" || choice === "tomorrow" ? choice : { at: localValue(startTime(value, Date.now())) })
  return (
    <>
      <RadioGroup className="field" orientation="horizontal" value={isExact ? "exact" : value} onChange={choose}>
        <Label className="label">Starts</Label>
        <div className="silence-durations">
          <Radio value="now">Now</Radio>
          <Radio value="tomorrow">Tomorrow</Radio>
          <Radio value="exact">At…</Radio>
        </div>
      </RadioGroup>
      {isExact && <TimeField label="Starts at" value={value.at} onChange={(at) => onChange({ at })} error={error} />}
    </>
  )
}
