import { graphql } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { useParameters } from "../../shell/location.ts"
import { Select } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { periodOf, PERIODS, useSteps } from "../../ui/match-counts.ts"
import { Section } from "../../ui/page.tsx"
import { MAX_MARKED } from "../../ui/value-plots/marks.ts"
import { ValuePlots } from "../../ui/value-plots/plots.tsx"
import type { OfMonitor } from "./monitor.ts"

const VALUES = graphql(`
  query MonitorValues($monitor: ID!, $since: DateTime!) {
    monitorValues(monitor: $monitor, since: $since) {
      key
      label
      series {
        name
        decimals
        unit
        points {
          time
          value
        }
      }
    }
  }
`)

/** The query for the matches and alerts that a plot marks. An alert that still fires may be older than the period. */
const MARKS = graphql(`
  query ValueMarks($monitor: ID!, $since: DateTime!, $count: Int!) {
    matches(monitor: $monitor, since: $since, last: $count) {
      edges {
        node {
          time
          event
          alert {
            id
            status
            since
          }
        }
      }
      pageInfo {
        hasPreviousPage
      }
    }
    alerts(monitor: $monitor, first: $count) {
      edges {
        node {
          time
          event
          alert {
            id
            status
            since
          }
        }
      }
    }
  }
`)

/** Plots the numbers that a monitor has sampled. It shows nothing if there are none. */
export const Values = ({ monitor: { id: monitor, activity } }: OfMonitor) => {
  const [parameters, setParameters] = useParameters()
  const period = periodOf(parameters["period"])
  const { since } = useSteps(period)
  const takesSamples = activity.lastSample !== null
  const options = { keepPrevious: true, ...(takesSamples && { everyMs: 15_000 }) }
  const values = useApi(VALUES, { monitor, since }, options)
  const hasValues = (values.data?.monitorValues.length ?? 0) > 0
  const marks = useApi(MARKS, { monitor, since, count: MAX_MARKED }, { ...options, enabled: hasValues })
  if (!hasValues && !(takesSamples && values.data === undefined)) return null
  const { matches, alerts } = marks.data ?? {}
  return (
    <Section
      title="Values"
      actions={
        <Select
          label="Period of the values"
          isLabelHidden
          options={PERIODS}
          value={period.value}
          onChange={(value) => setParameters({ period: value })}
        />
      }
    >
      <div className="panel padded stack">
        <Loaded query={values}>
          {({ monitorValues }) => (
            <>
              <ValuePlots
                members={monitorValues}
                matches={[...(alerts?.edges ?? []), ...(matches?.edges ?? [])].map(({ node }) => node)}
                hasMore={matches?.pageInfo.hasPreviousPage === true}
                until={values.dataUpdatedAt}
              />
              {values.error === null && <Loaded query={marks}>{() => null}</Loaded>}
            </>
          )}
        </Loaded>
      </div>
    </Section>
  )
}
