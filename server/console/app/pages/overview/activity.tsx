import { useParameters } from "../../shell/location.ts"
import { Select } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { PERIODS, plottedCounts, useFittingPeriod, useMatchCounts } from "../../ui/match-counts.ts"
import { Section } from "../../ui/page.tsx"
import { CountPlot } from "../../ui/plots.tsx"

export const Activity = () => {
  const [{ range }, set] = useParameters()
  const period = useFittingPeriod(range)
  const query = useMatchCounts(period)
  return (
    <Section
      title="Matches over time"
      actions={
        <Select
          label="Range"
          isLabelHidden
          options={PERIODS}
          value={period.value}
          onChange={(to) => set({ range: to })}
        />
      }
    >
      <Loaded query={query}>
        {(counts) => (
          <div className="panel padded">
            <CountPlot label={`Matches, ${period.label.toLowerCase()}`} counts={plottedCounts(counts)} />
          </div>
        )}
      </Loaded>
    </Section>
  )
}
