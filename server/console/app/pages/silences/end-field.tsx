import { Label, Radio, RadioGroup } from "react-aria-components"
import { localValue, TimeField } from "../../ui/time-field.tsx"
import "./silences.css"

const HOUR = 3_600_000

const DURATIONS = [
  [HOUR / 2, "30 min"],
  [HOUR, "1 hour"],
  [4 * HOUR, "4 hours"],
  [12 * HOUR, "12 hours"],
  [24 * HOUR, "1 day"],
  [7 * 24 * HOUR, "1 week"],
] as const

/** When a silence ends: after so many ms, or at the value of a `TimeField`. */
export type End = number | string

export const DEFAULT_END: End = HOUR
export const WHOLE_DAY: End = 24 * HOUR

/** The time at which a silence ends, in ms, or NaN while a time is incomplete. A duration counts from `start`. */
export const timeOf = (end: End, start: number): number => (typeof end === "number" ? start + end : Date.parse(end))

interface Props {
  /** The time in ms from which a duration counts. */
  readonly base: number
  /** Whether `base` is the end of a stored silence. */
  readonly isExtended: boolean
  readonly value: End
  readonly onChange: (end: End) => void
  readonly error?: string
}

export const EndField = ({ base, isExtended, value, onChange, error }: Props) => {
  const isExact = typeof value === "string"
  const choose = (choice: string) => onChange(choice === "exact" ? localValue(timeOf(value, base)) : Number(choice))
  return (
    <>
      <RadioGroup className="field" orientation="horizontal" value={isExact ? "exact" : `${value}`} onChange={choose}>
        <Label className="label">{isExtended ? "Extend by" : "For how long"}</Label>
        <div className="silence-durations">
          {isExtended && <Radio value="0">Nothing</Radio>}
          {DURATIONS.map(([ms, label]) => (
            <Radio key={ms} value={`${ms}`}>
              {label}
            </Radio>
          ))}
          <Radio value="exact">Until…</Radio>
        </div>
        {!isExact && error !== undefined && <span className="field-error">{error}</span>}
      </RadioGroup>
      {isExact && <TimeField label="Ends at" value={value} onChange={onChange} error={error} />}
    </>
  )
}
