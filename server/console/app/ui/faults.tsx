import { Link } from "wouter"
import { graphql, type ResultOf } from "../api/graphql.ts"
import { useApi } from "../api/queries.ts"
import { useHasScope } from "../shell/caller.tsx"
import { pageOfRecipient, paths } from "../shell/paths.ts"
import { capitalised, SeverityBadge } from "./badge.tsx"
import { LinkButton } from "./button.tsx"
import "./faults.css"
import { Loaded } from "./loaded.tsx"
import { counted, sentence, Time, visible } from "./values.tsx"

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

const pageOf = ({ kind, resource }: Fault): string | undefined => {
  if (kind === "ROUTE") return paths.routes()
  if (kind === "SILENCE") return paths.silences()
  if (kind === "WATCH") return paths.contracts({ watch: resource ?? "" })
  if (kind === "MONITOR") return resource === null ? paths.monitors({ problems: "true" }) : paths.monitor(resource)
  if (kind === "ACTION") return paths.actions({ action: resource })
  if (kind === "SERVER" || resource === null) return undefined
  return kind === "SINK" ? pageOfRecipient(resource) : paths.network(resource)
}

const EDITORS: Partial<Record<Fault["kind"], (id: string) => string>> = {
  MONITOR: paths.editMonitor,
  NETWORK: paths.editNetwork,
  ROUTE: paths.editRoute,
  SILENCE: paths.editSilence,
  SINK: paths.editSink,
}

/** The state of the deliveries that an action's fault is about, by its cause. */
const DELIVERY_STATES: Readonly<Record<string, string>> = {
  action_parked: "parked",
  action_failed: "failed",
  action_failing: "waiting",
}

/** Where the fault is repaired. A paused resource is resumed on its own page. */
const repairOf = (fault: Fault, mayEdit: boolean): { readonly href: string; readonly label: string } | undefined => {
  const { kind, resource, cause, action, sink } = fault
  const state = DELIVERY_STATES[cause]
  if (state) return { href: paths.actions({ action: resource, state }), label: `Open the ${state} deliveries` }
  if (resource === null) return undefined
  if (action === "DEAD_LETTERS") return { href: paths.deadLetters({ sink: resource }), label: "Open its dead letters" }
  if (action === "REPAIR_SINK" && sink !== null) return { href: paths.sink(sink), label: "Open the sink" }
  const href = action === "EDIT" && mayEdit ? EDITORS[kind]?.(resource) : undefined
  return href === undefined ? undefined : { href, label: `Edit the ${kind.toLowerCase()}` }
}

/** Groups faults by their resource. Critical ones come first. */
export const byResource = (faults: ReadonlyArray<Fault>): ReadonlyMap<string, ReadonlyArray<Fault>> =>
  Map.groupBy(
    faults.toSorted((a, b) => Number(b.severity === "CRITICAL") - Number(a.severity === "CRITICAL")),
    ({ kind, resource }) => `${kind} ${resource}`,
  )

/** A remedy, in which the parts between backticks are code. */
export const WithCode = ({ text }: { readonly text: string }) =>
  visible(text)
    .split("`")
    .map((part, i) => (i % 2 === 0 ? part : <code key={i}>{part}</code>))

/** The row of one resource's faults. `isNamed` is false on its own page, where the remedies are unfolded. */
export const FaultRow = ({ faults, isNamed }: { readonly faults: ReadonlyArray<Fault>; readonly isNamed: boolean }) => {
  const mayEdit = useHasScope("ADMIN")
  const repairs = new Map(
    faults.flatMap((fault) => repairOf(fault, mayEdit) ?? []).map(({ href, label }) => [href, label]),
  )
  const { kind, resource, severity } = faults[0]!
  const page = pageOf(faults[0]!)
  const name = `${capitalised(kind)} ${resource ?? ""}`.trim()
  return (
    <li data-severity={severity}>
      <div>
        <div className="row">
          <SeverityBadge severity={severity} />
          {isNamed && <strong>{page === undefined ? name : <Link href={page}>{name}</Link>}</strong>}
          <span className="muted">{counted(faults.length, "fault")}</span>
        </div>
        {faults.map(({ cause, text, since, remedy }, i) => (
          <details key={`${cause} ${i}`} className="fault" open={!isNamed}>
            <summary>
              <span>{sentence(text)}</span>{" "}
              {since !== null && (
                <span className="muted">
                  · began <Time value={since} />
                </span>
              )}
            </summary>
            <p className="muted">
              <WithCode text={remedy} />
            </p>
          </details>
        ))}
      </div>
      {Array.from(repairs, ([href, label]) => (
        <LinkButton key={href} href={href} aria-label={`${label}: ${resource ?? name}`}>
          {label}
        </LinkButton>
      ))}
    </li>
  )
}

/** Whether a fault counts the parked or failed deliveries of an action. */
export const isOfHaltedDeliveries = ({ cause }: Fault): boolean =>
  cause === "action_parked" || cause === "action_failed"

interface FaultsProps {
  readonly kind?: Fault["kind"]
  readonly resource?: string
}

/** The faults of one resource, of a kind, or all, each with its remedy. Without any, it shows nothing. */
export const Faults = ({ kind, resource }: FaultsProps) => (
  <Loaded query={useFaults()}>
    {({ faults }) => {
      const own = faults.filter(
        (fault) => fault.kind === (kind ?? fault.kind) && fault.resource === (resource ?? fault.resource),
      )
      return (
        own.length > 0 && (
          <ul className="panel faults" aria-label="Faults">
            {Array.from(byResource(own), ([key, some]) => (
              <FaultRow key={key} faults={some} isNamed={resource === undefined} />
            ))}
          </ul>
        )
      )
    }}
  </Loaded>
)
