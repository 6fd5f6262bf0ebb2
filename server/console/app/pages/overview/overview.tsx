import { type Incidents, silencesInForce, useIncidents } from "../../api/incidents.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { type Fault, useFaults } from "../../ui/faults.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Page, Section } from "../../ui/page.tsx"
import { NewestMatches } from "../matches/newest-matches.tsx"
import { networkState } from "../networks/state.tsx"
import { FaultsHint } from "../routes/fault-routing.tsx"
import { sinkState } from "../sinks/state.tsx"
import { Activity } from "./activity.tsx"
import { AllWell } from "./all-well.tsx"
import { Attention } from "./attention.tsx"
import { FirstSteps } from "./first-steps.tsx"
import { HoldNotice } from "./hold.tsx"
import { Networks, NETWORKS } from "./networks.tsx"
import { Sinks, SINKS } from "./sinks.tsx"
import { Watched } from "./watched.tsx"
import "./overview.css"

const ids = (all: ReadonlyArray<{ readonly id: string }>) => all.map(({ id }) => id)

const isHold = ({ cause }: Fault): boolean => cause === "on_hold"

const isCalm = (incidents: Incidents): boolean => {
  const { firing, unacknowledged, enabled } = incidents
  return enabled.totalCount > 0 && firing.totalCount + unacknowledged.groups.length + silencesInForce(incidents) === 0
}

/** The console's first page. Each part has its own query, so that the faults show while the database is down. */
export const Overview = () => {
  const incidents = useIncidents(5_000)
  const faults = useFaults()
  const networks = useApi(NETWORKS, {}, { everyMs: 5_000 })
  const sinks = useApi(SINKS, {}, { everyMs: 5_000 })
  const isWatching = networks.data?.networks.some(({ monitorCount }) => monitorCount > 0)
  const isQuiet =
    incidents.data !== undefined &&
    isCalm(incidents.data) &&
    faults.data?.faults.length === 0 &&
    networks.data?.networks.every((one) => one.errorCode === "network_idle" || networkState(one).tone === "good") &&
    sinks.data?.sinks.every((one) => sinkState(one).tone === "good")
  return (
    <Page title="Overview" badges={isQuiet && <AllWell queries={[incidents, faults, networks, sinks]} />}>
      <Loaded query={incidents}>
        {({ enabled }) =>
          isWatching &&
          enabled.totalCount === 0 && (
            <Notice
              tone="warning"
              title="Nothing is watched"
              action={<LinkButton href={paths.monitors()}>Open the monitors</LinkButton>}
            >
              Every monitor is disabled.
            </Notice>
          )
        }
      </Loaded>
      <Loaded query={faults}>{() => null}</Loaded>
      <HoldNotice hasFault={faults.data?.faults.some(isHold) ?? false} />
      <Attention incidents={incidents.data} faults={faults.data?.faults.filter((fault) => !isHold(fault))}>
        {isWatching && <NewestMatches />}
      </Attention>
      {isWatching && <FaultsHint />}
      <Watched />
      <Loaded query={networks}>
        {(data) => (
          <>
            {isWatching ? (
              <div className="columns">
                <Activity />
                <Section title="Sinks">
                  <Loaded query={sinks}>{(read) => <Sinks sinks={read.sinks} />}</Loaded>
                </Section>
              </div>
            ) : (
              <Loaded query={sinks}>
                {(read) => <FirstSteps networks={ids(data.networks)} sinks={ids(read.sinks)} />}
              </Loaded>
            )}
            {data.networks.length > 0 && (
              <Section title="Networks">
                <Networks networks={data.networks} at={networks.dataUpdatedAt} />
              </Section>
            )}
          </>
        )}
      </Loaded>
    </Page>
  )
}
