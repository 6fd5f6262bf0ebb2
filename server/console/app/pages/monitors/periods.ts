const MINUTE = 60_000
const HOUR = 60 * MINUTE

/** The arguments of `matchCounts` for the last `steps` steps. They change once a step, and the query with them. */
export const lastSteps = (steps: number, minutes: number): { readonly since: string; readonly step: string } => {
  const ms = minutes * MINUTE
  return {
    since: new Date((Math.floor(Date.now() / ms) - steps + 1) * ms).toISOString(),
    step: ms % HOUR === 0 ? `${ms / HOUR}h` : `${minutes}m`,
  }
}

export const PERIODS = [
  { value: "1h", label: "Last hour", steps: 60, minutes: 1 },
  { value: "", label: "Last 24 hours", steps: 48, minutes: 30 },
  { value: "7d", label: "Last 7 days", steps: 56, minutes: 180 },
  { value: "30d", label: "Last 30 days", steps: 60, minutes: 720 },
] as const
