import { graphql, type ResultOf } from "../api/graphql.ts"
import { useApi } from "../api/queries.ts"
import { useNow } from "./values.tsx"

const COUNTS = graphql(`
  query MatchCounts($network: ID, $monitor: ID, $since: DateTime!, $step: String!) {
    routineMatchCounts(network: $network, monitor: $monitor, since: $since, step: $step) {
      count
    }
    matchCounts: matchCountsBySeverity(network: $network, monitor: $monitor, since: $since, step: $step) {
      time
      count
      critical
      warning
      info
    }
  }
`)

/** The steps of a plot, in which routine matches do not count as warnings. */
export const plottedCounts = ({ matchCounts, routineMatchCounts }: ResultOf<typeof COUNTS>) =>
  matchCounts.map((step, i) => {
    const routine = Math.min(step.warning, routineMatchCounts[i]?.count ?? 0)
    return { ...step, warning: step.warning - routine, routine }
  })

/**
 * The periods that a plot can show. Longer ones are polled less often, because they cost the server more and change
 * less.
 */
export const PERIODS = [
  { value: "10m", label: "Last 10 minutes", minutes: 1, steps: 10, everyMs: 5_000 },
  { value: "1h", label: "Last hour", minutes: 1, steps: 60, everyMs: 15_000 },
  { value: "24h", label: "Last 24 hours", minutes: 60, steps: 24, everyMs: 30_000 },
  { value: "7d", label: "Last 7 days", minutes: 180, steps: 56, everyMs: 120_000 },
  { value: "30d", label: "Last 30 days", minutes: 720, steps: 60, everyMs: 300_000 },
] as const

type Period = (typeof PERIODS)[number]

export const LAST_DAY = PERIODS[2]

/** The period that a URL names. */
export const periodOf = (value: string | undefined): Period => PERIODS.find((one) => one.value === value) ?? LAST_DAY

/** The arguments of `matchCounts` for a period. They change once a step, and the query with them. */
export const useSteps = ({
  minutes,
  steps,
}: {
  readonly minutes: number
  readonly steps: number
}): { readonly since: string; readonly step: string } => {
  const stepMs = minutes * 60_000
  return { since: new Date(useNow(stepMs) - (steps - 1) * stepMs).toISOString(), step: `${minutes}m` }
}

export const useMatchCounts = (period: Period, filter?: { readonly network?: string; readonly monitor?: string }) =>
  useApi(COUNTS, { ...filter, ...useSteps(period) }, { everyMs: period.everyMs, keepPrevious: true })

/**
 * The period that a URL names, or else the shortest one that holds all matches of the last day. A young installation thus
 * shows its minutes, and not an empty day.
 */
export const useFittingPeriod = (value: string | undefined): Period => {
  const options = { everyMs: LAST_DAY.everyMs, keepPrevious: true, enabled: value === undefined }
  const day = useSteps(LAST_DAY)
  const twoHours = useSteps({ minutes: 1, steps: 120 })
  const hours = useApi(COUNTS, day, options).data?.matchCounts ?? []
  const isYoung = hours.length > 0 && hours.slice(0, -2).every(({ count }) => count === 0)
  const minutes = useApi(COUNTS, twoHours, { ...options, enabled: options.enabled && isYoung }).data?.matchCounts ?? []
  const first = minutes.findIndex(({ count }) => count > 0)
  if (value !== undefined || !isYoung || first < 0) return periodOf(value)
  return PERIODS.find((period) => period.minutes * period.steps >= minutes.length - first)!
}
