import { useApi } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Badge } from "../../ui/badge.tsx"
import { LinkButton } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Page } from "../../ui/page.tsx"
import { sentence, Time, visible } from "../../ui/values.tsx"
import { NewestMatches } from "../matches/newest-matches.tsx"
import { networkState } from "../networks/state.tsx"
import { Activity } from "./activity.tsx"
import { Backfill } from "./backfill.tsx"
import { Controls } from "./controls.tsx"
import { Definition, LastSample } from "./definition.tsx"
import { Derived } from "./derived.tsx"
import { Explain } from "./explain.tsx"
import { MONITOR, type OfMonitor } from "./monitor.ts"
import { OpenAlerts } from "./open-alerts.tsx"
import { Recipients } from "./recipients.tsx"
import { useMonitorStates } from "./state.ts"
import { Values } from "./values.tsx"
import "./monitors.css"

const Problems = ({ monitor: { enabled, error, isWaiting, warning, network, silences } }: OfMonitor) => (
  <>
    {!enabled && (
      <Notice tone="neutral" title="This monitor is disabled">
        It sees no events until it is enabled.
      </Notice>
    )}
    {(network.state === "FAILED" || network.state === "PAUSED") && (
      <Notice
        tone={network.state === "FAILED" ? "bad" : "warning"}
        title={`Its network ${network.state === "FAILED" ? "has failed" : "is paused"}`}
        action={<LinkButton href={paths.network(network.id)}>Open the network</LinkButton>}
      >
        It sees no new events until {network.id} runs again.
      </Notice>
    )}
    {network.state !== "FAILED" && networkState(network).tone === "bad" && (
      <Notice
        tone="bad"
        title={network.error === null ? "Its network is behind" : "Its network is retrying"}
        action={<LinkButton href={paths.network(network.id)}>Open the network</LinkButton>}
      >
        {sentence(network.error ?? "events are not seen in time")}
      </Notice>
    )}
    {error !== null && (
      <Notice tone={isWaiting ? "warning" : "bad"} title={isWaiting ? "It is waiting" : "It may miss events"}>
        {sentence(error)}
      </Notice>
    )}
    {warning !== null && (
      <Notice tone="warning" title="This is probably a mistake">
        {sentence(warning)}
      </Notice>
    )}
    {silences.map(({ id, until, sinks }) => (
      <Notice
        key={id}
        tone="warning"
        title="This monitor is silenced"
        action={<LinkButton href={paths.silences()}>Open the silences</LinkButton>}
      >
        The silence {id} ends <Time value={until} />.
        {sinks.length > 0 && ` Until then, its matches are kept from ${sinks.join(", ")}.`}
      </Notice>
    ))}
  </>
)

const Content = ({ monitor }: OfMonitor) => (
  <>
    <Problems monitor={monitor} />
    {monitor.watch !== null && <Derived id={monitor.id} watch={monitor.watch} />}
    {monitor.firing && <OpenAlerts monitor={monitor.id} count={monitor.firing.count} />}
    <Values key={monitor.id} monitor={monitor} />
    <Activity monitor={monitor} />
    <WithScope scope="OPERATE">
      <Explain monitor={monitor.id} />
    </WithScope>
    <div className="columns">
      <Definition monitor={monitor} />
      <div className="page">
        <Recipients monitor={monitor} />
        <Backfill monitor={monitor} />
        <LastSample monitor={monitor} />
      </div>
    </div>
    <NewestMatches monitor={monitor.id} network={monitor.network.id} />
  </>
)

const Badges = ({ monitor }: OfMonitor) => (
  <>
    {useMonitorStates(monitor).map(([tone, name]) => (
      <Badge key={name} tone={tone}>
        {name}
      </Badge>
    ))}
  </>
)

export const MonitorPage = ({ id }: { readonly id: string }) => {
  const query = useApi(MONITOR, { id }, { everyMs: 5_000 })
  const monitor = query.data?.monitor
  return (
    <Page
      title={visible(monitor?.title ?? id)}
      parent={{ href: paths.monitors(), title: "Monitors" }}
      badges={monitor && <Badges monitor={monitor} />}
      actions={monitor && <Controls monitor={monitor} />}
    >
      <Loaded query={query}>
        {() =>
          monitor ? (
            <Content monitor={monitor} />
          ) : (
            <Empty
              title="There is no such monitor"
              action={<LinkButton href={paths.monitors()}>Search the monitors</LinkButton>}
            >
              It may have been deleted.
            </Empty>
          )
        }
      </Loaded>
    </Page>
  )
}
