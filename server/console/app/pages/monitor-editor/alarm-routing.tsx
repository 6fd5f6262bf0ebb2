/* Derived monitors name no sinks, so only routes bring their matches to people. */
import { useEffect, useEffectEvent } from "react"
import { Link } from "wouter"
import { useApi } from "../../api/queries.ts"
import { request } from "../../api/request.ts"
import { paths } from "../../shell/paths.ts"
import { NEW } from "../../ui/editing.tsx"
import { Checkboxes } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { destinationsOf, pagersOf } from "../routes/match.tsx"
import { PUT_ROUTE } from "../routes/operations.ts"
import type { MonitorInput } from "./draft.ts"
import { RECIPIENTS, RoutesOf, selects, whoseOf } from "./sinks-field.tsx"

const routeOf = (sink: string): string => `all-to-${sink}`.slice(0, 128)

/** Adds a route of all monitors for each destination; for a pager, of what is critical. As in the form of routes, the first one also sends faults. */
export const routeAlarms = async (destinations: ReadonlyArray<string>): Promise<void> => {
  const { routes, sinks } = await request(RECIPIENTS, {})
  const pagers = pagersOf({ sinks })
  const faults = !routes.some((route) => route.faults) || null
  // An earlier attempt may have added it.
  const isAdded = (sink: string) =>
    routes.some(
      ({ id, match: { severity, ...rest } }) =>
        id === routeOf(sink) &&
        (severity === null || pagers.includes(sink)) &&
        Object.values(rest).every((key) => key === null),
    )
  for (const sink of destinations.filter((one) => !isAdded(one))) {
    const severity = pagers.includes(sink) ? ["CRITICAL" as const] : null
    const match = { severity }
    const faultSeverity = faults && severity
    await request(PUT_ROUTE, {
      input: { id: routeOf(sink), match, sinks: [sink], faults, faultSeverity, ifRevision: NEW },
    })
  }
}

interface Props {
  readonly monitors: ReadonlyArray<MonitorInput>
  /** The sinks that are ticked at first, if they are offered. */
  readonly suggested: ReadonlyArray<string>
  readonly values: ReadonlyArray<string>
  readonly onChange: (destinations: ReadonlyArray<string>) => void
}

/**
 * Offers to add routes if no route selects some of these monitors. It offers only destinations, because a route of all
 * monitors must not feed a ledger.
 */
export const AlarmRouting = ({ monitors, suggested, values, onChange }: Props) => {
  const query = useApi(RECIPIENTS, {})
  const { data } = query
  const unrouted = monitors.filter((monitor) => !data?.routes.some((route) => selects(route, monitor)))
  const offered = data && unrouted.length + values.length > 0 ? destinationsOf(data) : []
  const suggest = useEffectEvent(() => onChange(offered.filter((id) => [...suggested, ...values].includes(id))))
  const pagers = data ? pagersOf(data) : []
  const isOffering = offered.length > 0
  useEffect(() => void (isOffering && suggest()), [isOffering])
  return (
    <Loaded query={query}>
      {({ routes }) => (
        <>
          <RoutesOf routes={routes} monitors={monitors} />
          {isOffering && (
            <Checkboxes
              label="Send alarms to"
              description={`This adds a route, which sends that destination the matches of all monitors.${offered.some((id) => pagers.includes(id)) ? " A pager gets only the critical ones." : ""}`}
              options={offered.map((id) => ({ value: id, label: id }))}
              values={values}
              onChange={onChange}
            />
          )}
          {values.length > 0 && values.every((id) => pagers.includes(id)) && unrouted.length > 0 && (
            <p className="muted">
              Warnings will appear only in the console and the feed, unless you also choose a chat.
            </p>
          )}
          {values.length === 0 && unrouted.length > 0 && (
            <Notice tone="warning" title={`Nobody gets ${whoseOf(unrouted, monitors)}`}>
              They will appear only in the console and the feed, until a <Link href={paths.newRoute()}>route</Link>{" "}
              sends them to a sink.
            </Notice>
          )}
        </>
      )}
    </Loaded>
  )
}
