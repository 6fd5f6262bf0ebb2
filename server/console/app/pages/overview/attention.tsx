import { useState } from "react"
import { Link } from "wouter"
import { type Incidents, startsLater, type Unseen, unseenOf } from "../../api/incidents.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { Badge, SeverityBadge } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { type Fault, FaultList } from "../../ui/faults.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { MessageText } from "../../ui/message.tsx"
import { Section } from "../../ui/page.tsx"
import { counted, formatInteger, Time, visible } from "../../ui/values.tsx"
import { AcknowledgeButton } from "../matches/acknowledge.tsx"
import { idsOf, MatchInWords, selectsAll } from "../routes/match.tsx"
import { SILENCES } from "../silences/operations.ts"
import { AlertRow } from "./alert-row.tsx"

const FEW = 5

/** Shows the first few of a list, so that the rest of the page stays in sight. */
const useFew = <A,>(all: ReadonlyArray<A>, few = FEW) => {
  const [isExpanded, setExpanded] = useState(false)
  const toggle = all.length > few && (
    <Button variant="quiet" aria-expanded={isExpanded} onPress={() => setExpanded(!isExpanded)}>
      {isExpanded ? "Show fewer" : `Show ${all.length - few} more`}
    </Button>
  )
  return [isExpanded ? all : all.slice(0, few), toggle] as const
}

interface GroupProps {
  readonly group: Unseen
  readonly upTo: string
}

const allOf = ({ count, hasMore }: Unseen): string => `all ${count}${hasMore ? "+" : ""}`

const SeeAll = ({ group }: Pick<GroupProps, "group">) =>
  group.count > 1 && (
    <p className="muted">
      This is the newest that is unacknowledged.{" "}
      <Link href={paths.matches({ monitor: group.monitor, severity: "CRITICAL", acknowledged: "false" })}>
        See {allOf(group)}
      </Link>
    </p>
  )

const AcknowledgeGroup = ({ group, upTo }: GroupProps) => {
  const { monitor, count, newest } = group
  const { title, text } = newest.message
  const label = count > 1 ? `Acknowledge ${allOf(group)}` : "Acknowledge"
  return (
    <AcknowledgeButton
      target={count > 1 ? { monitor, severity: ["CRITICAL"], upTo } : { match: newest.id }}
      label={label}
      aria-label={`${label} ${title}`}
    >
      {count > 1 ? `This covers ${allOf(group)} matches of “${title}”, but none that arrives from now on.` : text}
    </AcknowledgeButton>
  )
}

const UnseenRow = ({ group, upTo }: GroupProps) => {
  const { newest } = group
  const { title, text } = newest.message
  return (
    <li>
      <div>
        <div className="row">
          <SeverityBadge severity="CRITICAL" />
          <strong>
            <Link href={paths.match(newest.id)}>{title}</Link>
          </strong>
          <span className="muted">
            <Time value={newest.time} missing="No time" /> · {newest.network}
          </span>
        </div>
        <p>
          <MessageText text={text} />
        </p>
        <SeeAll group={group} />
      </div>
      <AcknowledgeGroup group={group} upTo={upTo} />
    </li>
  )
}

/**
 * The section with the unacknowledged critical matches of each monitor. None is folded away. Monitors keep their order,
 * so that a noisy one does not move the buttons about.
 */
export const Unacknowledged = ({ incidents }: { readonly incidents: Incidents }) => {
  const { groups, count, amount } = unseenOf(incidents)
  const { hasMore, cursor } = incidents.unacknowledged
  return (
    (count > 0 || hasMore) && (
      <Section
        title={`${amount} unacknowledged critical ${count === 1 ? "match" : "matches"}`}
        actions={
          hasMore && (
            <Link href={paths.matches({ severity: "CRITICAL", acknowledged: "false" })}>More monitors have some</Link>
          )
        }
      >
        <ul className="overview-list panel" data-tone="bad">
          {groups
            .toSorted((a, b) => a.monitor.localeCompare(b.monitor))
            .map((group) => (
              <UnseenRow key={group.monitor} group={group} upTo={cursor} />
            ))}
        </ul>
      </Section>
    )
  )
}

export const Alerts = ({ incidents }: { readonly incidents: Incidents }) => {
  const { groups, totalCount } = incidents.firing
  const unseen = new Map(unseenOf(incidents).withAlerts.map((group) => [group.newest.id, group]))
  const critical = groups.filter(({ alerts }) => alerts.some(({ message }) => message.severity === "CRITICAL")).length
  const [shown, toggle] = useFew(groups, Math.max(FEW, critical))
  const isCut = groups.reduce((sum, { count }) => sum + count, 0) < totalCount
  return (
    totalCount > 0 && (
      <Section
        title={counted(totalCount, "open alert")}
        description={isCut && `Only the ${groups.length} most severe monitors are listed.`}
        actions={toggle}
      >
        <ul className="overview-list panel" data-tone={critical > 0 ? "bad" : "warning"}>
          {shown.flatMap(({ monitor, count, alerts }) =>
            alerts.map((match) => (
              <AlertRow
                key={match.id}
                match={match}
                action={
                  unseen.has(match.id) && (
                    <AcknowledgeGroup group={unseen.get(match.id)!} upTo={incidents.unacknowledged.cursor} />
                  )
                }
              >
                {unseen.has(match.id) && <SeeAll group={unseen.get(match.id)!} />}
                {count > alerts.length && match === alerts.at(-1) && (
                  <p className="muted">
                    <Link href={paths.monitor(monitor)}>
                      {formatInteger(count - alerts.length)} more of this monitor
                    </Link>
                  </p>
                )}
              </AlertRow>
            )),
          )}
        </ul>
      </Section>
    )
  )
}

export const Silences = ({ count }: { readonly count: number }) => {
  const query = useApi(SILENCES, {}, { everyMs: 15_000 })
  const widestFirst = query.data?.silences.toSorted((a, b) => Number(selectsAll(b.match)) - Number(selectsAll(a.match)))
  const [shown, toggle] = useFew(widestFirst ?? [])
  return (
    <Section
      title={counted(count, "silence")}
      actions={
        <>
          {toggle}
          <Link href={paths.silences()}>Extend or end</Link>
        </>
      }
    >
      <Loaded query={query}>
        {() => (
          <ul className="overview-list panel">
            {shown.map(({ id, match, sinks, faults, from, until, comment }) => (
              <li key={id}>
                <div>
                  <div className="row">
                    {startsLater({ from }) ? (
                      <Badge tone="neutral">Planned</Badge>
                    ) : (
                      <Badge tone="warning">Silenced</Badge>
                    )}
                    <strong>
                      <MatchInWords match={match} isInTable />
                    </strong>
                    <span className="muted">
                      {startsLater({ from }) ? "Starts" : "Ends"} <Time value={startsLater({ from }) ? from : until} />
                    </span>
                  </div>
                  <p className="muted">
                    Matches {faults && "and faults "}
                    {startsLater({ from }) ? "will be" : "are"} kept from{" "}
                    {sinks === null ? "all destinations" : idsOf(sinks).join(", ")}.
                  </p>
                  {comment && <p>{visible(comment)}</p>}
                </div>
              </li>
            ))}
          </ul>
        )}
      </Loaded>
    </Section>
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
