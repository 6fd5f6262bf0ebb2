import { useState } from "react"
import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { SeverityBadge } from "../../ui/badge.tsx"
import { Button, LinkButton } from "../../ui/button.tsx"
import { type Fault, FaultList } from "../../ui/faults.tsx"
import { Section } from "../../ui/page.tsx"
import { counted, Time } from "../../ui/values.tsx"

export const ALERTS = graphql(`
  query OpenAlerts {
    alerts(first: 200) {
      totalCount
      edges {
        node {
          id
          monitor
          network
          alert {
            since
          }
          message {
            title
            severity
            text
          }
          silences {
            until
            sinks
          }
        }
      }
    }
  }
`)

type Page = ResultOf<typeof ALERTS>["alerts"]
type Alert = Page["edges"][number]["node"]

const FEW = 5
const SEVERITIES = ["CRITICAL", "WARNING", "INFO"]

const byUrgency = (a: Alert, b: Alert): number =>
  Math.sign(a.silences.length) - Math.sign(b.silences.length) ||
  SEVERITIES.indexOf(a.message.severity) - SEVERITIES.indexOf(b.message.severity) ||
  (b.alert?.since ?? "").localeCompare(a.alert?.since ?? "")

const Row = ({ alert: { id, monitor, network, alert, message, silences } }: { readonly alert: Alert }) => (
  <li>
    <div>
      <div className="row">
        <SeverityBadge severity={message.severity} />
        <strong>
          <Link href={paths.match(id)}>{message.title}</Link>
        </strong>
        <span className="muted">
          {network} · began <Time value={alert?.since} />
        </span>
      </div>
      <p>{message.text}</p>
      {silences.map(({ until, sinks }) => (
        <p key={sinks.join()} className="muted">
          Silenced for {sinks.join(", ")}. The <Link href={paths.silences()}>silence</Link> ends <Time value={until} />.
        </p>
      ))}
    </div>
    <WithScope scope="OPERATE">
      <LinkButton href={paths.newSilence({ monitor })} aria-label={`Silence ${message.title}`}>
        Silence
      </LinkButton>
    </WithScope>
  </li>
)

/** Shows the first few of a list, so that the rest of the page stays in sight. */
const useFew = <A,>(all: ReadonlyArray<A>) => {
  const [isExpanded, setExpanded] = useState(false)
  const toggle = all.length > FEW && (
    <Button variant="quiet" aria-expanded={isExpanded} onPress={() => setExpanded(!isExpanded)}>
      {isExpanded ? "Show fewer" : `Show ${all.length - FEW} more`}
    </Button>
  )
  return [isExpanded ? all : all.slice(0, FEW), toggle] as const
}

export const Alerts = ({ page: { edges, totalCount } }: { readonly page: Page }) => {
  const [shown, toggle] = useFew(edges.map(({ node }) => node).toSorted(byUrgency))
  const total = totalCount ?? edges.length
  return (
    total > 0 && (
      <Section
        title={counted(total, "open alert")}
        description={total > edges.length && `Only the first ${edges.length}, in the order of networks, are listed.`}
        actions={toggle}
      >
        <ul className="overview-list panel">
          {shown.map((alert) => (
            <Row key={alert.id} alert={alert} />
          ))}
        </ul>
      </Section>
    )
  )
}

export const Faults = ({ faults }: { readonly faults: ReadonlyArray<Fault> }) => {
  const [shown, toggle] = useFew(faults)
  return (
    faults.length > 0 && (
      <Section title={counted(faults.length, "fault")} actions={toggle}>
        <FaultList faults={shown} />
      </Section>
    )
  )
}
