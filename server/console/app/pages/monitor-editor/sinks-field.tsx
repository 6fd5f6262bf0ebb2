import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { capitalised, Status } from "../../ui/badge.tsx"
import { Checkboxes } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { counted } from "../../ui/values.tsx"
import type { MonitorInput } from "./draft.ts"

const RECIPIENTS = graphql(`
  query MonitorRecipients {
    sinks {
      id
      module
      state
    }
    routes {
      id
      match {
        labels
        monitors
        networks
        severity
      }
      sinks {
        id
      }
    }
  }
`)

type Route = ResultOf<typeof RECIPIENTS>["routes"][number]

const selects = ({ match }: Route, { id, network, severity, labels }: MonitorInput): boolean =>
  (match.monitors?.includes(id) ?? true) &&
  (match.networks?.includes(network) ?? true) &&
  (match.severity?.includes(severity ?? "WARNING") ?? true) &&
  Object.entries(match.labels ?? {}).every(([name, value]) => (labels as Record<string, unknown>)?.[name] === value)

interface Props {
  /** The monitors that get these sinks. */
  readonly monitors: ReadonlyArray<MonitorInput>
  readonly values: ReadonlyArray<string>
  readonly onChange: (sinks: ReadonlyArray<string>) => void
  readonly error?: string
}

/** A monitor's own sinks, and who else gets its matches through routes. */
export const SinksField = ({ monitors, values, onChange, error }: Props) => (
  <Loaded query={useApi(RECIPIENTS, {})}>
    {({ sinks, routes }) => {
      const routed = routes
        .map((route) => ({ route, count: monitors.filter((monitor) => selects(route, monitor)).length }))
        .filter(({ count }) => count > 0)
      const unrouted = monitors.filter((monitor) => !routes.some((route) => selects(route, monitor)))
      const options = [
        ...sinks.map(({ id, module, state }) => ({
          value: id,
          label: (
            <>
              {id} {module !== id && <span className="muted">({module})</span>}{" "}
              {state !== "RUNNING" && <Status tone="warning">{capitalised(state)}</Status>}
            </>
          ),
        })),
        ...values
          .filter((value) => !sinks.some(({ id }) => id === value))
          .map((value) => ({ value, label: `${value} (does not exist)` })),
      ]
      const whose =
        unrouted.length === monitors.length ? "these matches" : `the matches of ${counted(unrouted.length, "monitor")}`
      return (
        <>
          {options.length > 0 && (
            <Checkboxes label="Sinks" options={options} values={values} onChange={onChange} error={error} />
          )}
          {routed.map(({ route, count }) => (
            <p key={route.id} className="muted">
              The route <Link href={paths.editRoute(route.id)}>{route.id}</Link> sends{" "}
              {count === monitors.length ? "these matches" : `those of ${counted(count, "monitor")}`} to{" "}
              {route.sinks.map(({ id }) => id).join(", ")}.
            </p>
          ))}
          {values.length === 0 && unrouted.length > 0 && (
            <Notice tone="warning" title={`Nobody gets ${whose}`}>
              They will appear only in the console and the feed.{" "}
              {sinks.length > 0 ? "Tick a sink." : <Link href={paths.newSink()}>Add a destination</Link>}
            </Notice>
          )}
        </>
      )
    }}
  </Loaded>
)
