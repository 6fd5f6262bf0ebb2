import { Link } from "wouter"
import { graphql, type ResultOf } from "../api/graphql.ts"
import { useApi } from "../api/queries.ts"
import { useHasScope } from "../shell/caller.tsx"
import { paths } from "../shell/paths.ts"
import { capitalised, SeverityBadge } from "./badge.tsx"
import { LinkButton } from "./button.tsx"
import "./faults.css"
import { Loaded } from "./loaded.tsx"
import { sentence, Time, visible } from "./values.tsx"

const FAULTS = graphql(`
  query Faults {
    faults {
      kind
      resource
      cause
      severity
      text(commands: false)
      remedy(commands: false)
      action
      sink
      since
    }
  }
`)

export type Fault = ResultOf<typeof FAULTS>["faults"][number]

/** All faults. The components of a page share one request. */
export const useFaults = (everyMs = 5_000) => useApi(FAULTS, {}, { everyMs })

const pageOf = ({ kind, resource, cause }: Fault): string | undefined => {
  if (kind === "ROUTE") return paths.routes()
  if (kind === "SILENCE") return paths.silences()
  if (kind === "WATCH") return paths.contracts({ watch: resource ?? "" })
  if (cause === "action_parked") return paths.deadLetters({ deliveries: "parked" })
  if (cause === "action_failed") return paths.deadLetters({ deliveries: "failed" })
  if (kind === "MONITOR") return resource === null ? paths.monitors({ problems: "true" }) : paths.monitor(resource)
  if (kind === "SERVER" || kind === "ACTION" || resource === null) return undefined
  return kind === "SINK" ? paths.sink(resource) : paths.network(resource)
}

const EDITORS: Partial<Record<Fault["kind"], (id: string) => string>> = {
  MONITOR: paths.editMonitor,
  NETWORK: paths.editNetwork,
  ROUTE: paths.editRoute,
  SILENCE: paths.editSilence,
  SINK: paths.editSink,
}

/** Where the fault is repaired. A paused resource is resumed on its own page. */
const repairOf = (fault: Fault, mayEdit: boolean): { readonly href: string; readonly label: string } | undefined => {
  const { kind, resource, action, sink } = fault
  if (resource === null) return undefined
  if (action === "DEAD_LETTERS") return { href: paths.deadLetters({ sink: resource }), label: "Open its dead letters" }
  if (action === "REPAIR_SINK" && sink !== null) return { href: paths.sink(sink), label: "Open the sink" }
  const href = action === "EDIT" && mayEdit ? EDITORS[kind]?.(resource) : undefined
  return href === undefined ? undefined : { href, label: `Edit the ${kind.toLowerCase()}` }
}

const FaultItem = ({ fault, isNamed }: { readonly fault: Fault; readonly isNamed: boolean }) => {
  const repair = repairOf(fault, useHasScope("ADMIN"))
  const page = pageOf(fault)
  const text = sentence(fault.text)
  const name = `${capitalised(fault.kind)} ${fault.resource ?? ""}`.trim()
  return (
    <li>
      <div>
        <div className="row">
          <SeverityBadge severity={fault.severity} />
          {isNamed ? (
            <strong>{page === undefined ? name : <Link href={page}>{name}</Link>}</strong>
          ) : (
            <span>{text}</span>
          )}
          {fault.since !== null && (
            <span className="muted">
              began <Time value={fault.since} />
            </span>
          )}
        </div>
        {isNamed && <p>{text}</p>}
        <p className="muted">
          {visible(fault.remedy)
            .split("`")
            .map((part, i) => (i % 2 === 0 ? part : <code key={i}>{part}</code>))}
        </p>
      </div>
      {repair && (
        <LinkButton href={repair.href} aria-label={`${repair.label}: ${fault.resource}`}>
          {repair.label}
        </LinkButton>
      )}
    </li>
  )
}

/** Lists faults. `isNamed` is false on the page of the resource that they all belong to. */
export const FaultList = ({
  faults,
  isNamed = true,
}: {
  readonly faults: ReadonlyArray<Fault>
  readonly isNamed?: boolean
}) =>
  faults.length > 0 && (
    <ul className="panel faults" aria-label="Faults">
      {faults.map((fault, i) => (
        <FaultItem key={`${fault.kind} ${fault.resource} ${fault.cause} ${i}`} fault={fault} isNamed={isNamed} />
      ))}
    </ul>
  )

/** The faults of one resource, of a kind, or all, each with its remedy. Without any, it shows nothing. */
export const Faults = ({ kind, resource }: { readonly kind?: Fault["kind"]; readonly resource?: string }) => (
  <Loaded query={useFaults()}>
    {({ faults }) => (
      <FaultList
        faults={faults.filter((one) => one.kind === (kind ?? one.kind) && one.resource === (resource ?? one.resource))}
        isNamed={resource === undefined}
      />
    )}
  </Loaded>
)
