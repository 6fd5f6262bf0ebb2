import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { useParameters } from "../../shell/location.ts"
import { Select } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Section } from "../../ui/page.tsx"
import { CountPlot } from "../../ui/plots.tsx"
import { useNow } from "../../ui/values.tsx"

const COUNTS = graphql(`
  query AllMatchCounts($since: DateTime!, $step: String!) {
    matchCounts(since: $since, step: $step) {
      time
      count
    }
  }
`)

/** Longer ranges cost the server more, and change less. */
const RANGES = [
  { value: "1h", label: "Last hour", minutes: 1, steps: 60, everyMs: 15_000 },
  { value: "24h", label: "Last 24 hours", minutes: 60, steps: 24, everyMs: 30_000 },
  { value: "7d", label: "Last 7 days", minutes: 180, steps: 56, everyMs: 120_000 },
  { value: "30d", label: "Last 30 days", minutes: 720, steps: 60, everyMs: 300_000 },
] as const

export const Activity = () => {
  const [{ range }, set] = useParameters()
  const { value, label, minutes, steps, everyMs } = RANGES.find((one) => one.value === range) ?? RANGES[1]
  const stepMs = minutes * 60_000
  const since = new Date((Math.floor(useNow() / stepMs) - steps + 1) * stepMs).toISOString()
  const query = useApi(COUNTS, { since, step: `${minutes}m` }, { everyMs, keepPrevious: true })
  return (
    <Section
      title="Matches"
      actions={
        <Select label="Range" isLabelHidden options={RANGES} value={value} onChange={(to) => set({ range: to })} />
      }
    >
      <Loaded query={query}>
        {({ matchCounts }) => (
          <div className="panel padded">
            <CountPlot label={`Matches, ${label.toLowerCase()}`} counts={matchCounts} />
          </div>
        )}
      </Loaded>
    </Section>
  )
}
