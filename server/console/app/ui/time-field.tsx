import { TextField } from "./fields.tsx"

/** A time in ms as the value of a `TimeField`. Read one with `Date.parse`. */
export const localValue = (ms: number): string =>
  new Date(ms - new Date(ms).getTimezoneOffset() * 60_000).toISOString().slice(0, 16)

/** Formats a time as in `Sat 26 Dec, 18:00 CET`, in the browser's zone. */
export const formatLocalTime = (ms: number): string =>
  new Date(ms).toLocaleString("en-GB", {
    weekday: "short",
    day: "numeric",
    month: "short",
    year: new Date(ms).getFullYear() === new Date().getFullYear() ? undefined : "numeric",
    hour: "2-digit",
    minute: "2-digit",
    timeZoneName: "short",
  })

interface Props {
  readonly label: string
  /** The typed time; "" while it is incomplete. */
  readonly value: string
  readonly onChange: (value: string) => void
  readonly description?: string
  readonly error?: string
}

/** A date and time in the browser's zone. */
export const TimeField = ({ description = "", ...props }: Props) => (
  <TextField
    {...props}
    type="datetime-local"
    isRequired
    description={`In your time zone, ${new Intl.DateTimeFormat().resolvedOptions().timeZone}. ${description}`}
  />
)
