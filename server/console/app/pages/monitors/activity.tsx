import type { ReactNode } from "react"
import { useParameters } from "../../shell/location.ts"
import { Select } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { PERIODS, plottedCounts, useFittingPeriod, useMatchCounts } from "../../ui/match-counts.ts"
import { Section } from "../../ui/page.tsx"
import { CountPlot } from "../../ui/plots.tsx"
import { formatInteger, Time } from "../../ui/values.tsx"
import type { Monitor, OfMonitor } from "./monitor.ts"

/** Where the events stop, if none has become a match. */
const stopOf = ({ activity: { events, hits, matches }, enabled, gate }: Monitor): string | null => {
  if (matches !== "0") return null
  if (events === "0") {
    const none = "It has seen no event since the totals started."
    return enabled ? `${none} If you expect one, check the network, address and event of its selector.` : none
  }
  if (hits === "0") return "Its selector finds events, but none has passed its predicate."
  return gate === null ? null : "It has hits, but its gate has not made a match of them."
}

const Stage = ({
  name,
  count,
  children,
}: {
  readonly name: string
  readonly count: string
  readonly children: ReactNode
}) => (
  <div>
    <dt>{name}</dt>
    <dd className="monitors-count">{formatInteger(count)}</dd>
    <dd className="hint">{children}</dd>
  </div>
)

const last = (time: string | null) =>
  time !== null && (
    <>
      . Last one <Time value={time} />
    </>
  )

export const Activity = ({ monitor }: OfMonitor) => {
  const { events, hits, matches, lastEventAt, lastMatchAt } = monitor.activity
  const [parameters, setParameters] = useParameters()
  const period = useFittingPeriod(parameters["period"])
  const query = useMatchCounts(period, { monitor: monitor.id })
  const stop = stopOf(monitor)
  return (
    <Section
      title="Activity"
      description="The totals start again when its network, selector, predicate or gate changes."
      actions={
        <Select
          label="Period of the plot"
          isLabelHidden
          options={PERIODS}
          value={period.value}
          onChange={(value) => setParameters({ period: value })}
        />
      }
    >
      <div className="panel monitors-activity">
        <dl>
          <Stage name="Events" count={events}>
            Found by its selector{last(lastEventAt)}
          </Stage>
          <Stage name="Hits" count={hits}>
            {monitor.predicate === null ? "It has no predicate" : "Passed its predicate"}
          </Stage>
          <Stage name="Matches" count={matches}>
            {monitor.gate === null ? "It has no gate" : "Passed its gate"}
            {last(lastMatchAt)}
          </Stage>
        </dl>
        <div className="padded stack">
          {stop && <p>{stop}</p>}
          <Loaded query={query}>
            {(counts) =>
              counts.matchCounts.some(({ count }) => count > 0) ? (
                <CountPlot label={`Matches: ${period.label}`} counts={plottedCounts(counts)} />
              ) : (
                stop === null && <p className="muted">No matches in the {period.label.toLowerCase()}.</p>
              )
            }
          </Loaded>
        </div>
      </div>
    </Section>
  )
}
