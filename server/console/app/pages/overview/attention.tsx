import { type ReactNode, useState } from "react"
import { Link } from "wouter"
import type { ResultOf } from "../../api/graphql.ts"
import { type Incidents, type ShownMatch, startsLater } from "../../api/incidents.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { Badge } from "../../ui/badge.tsx"
import { Button, LinkButton } from "../../ui/button.tsx"
import { byResource, type Fault, FaultRow } from "../../ui/faults.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Section } from "../../ui/page.tsx"
import { Time, visible } from "../../ui/values.tsx"
import { idsOf, MatchInWords, selectsAll } from "../routes/match.tsx"
import { SILENCES } from "../silences/operations.ts"
import { AlertRow, UnseenRow } from "./alert-row.tsx"
import { isOpenLoss, type Urgency, urgencyOf, worstFirst } from "./urgency.ts"

/** How many rows are shown beside those that are never folded away. */
const FEW = 5

type Item = Urgency & { readonly row: ReactNode }

const mayBeFolded = (item: Item): boolean =>
  item.severity !== "CRITICAL" && item.kind !== "waiting call" && !isOpenLoss(item)

const matchItem = (match: ShownMatch, isOpen: boolean, row: ReactNode): Item => ({ ...urgencyOf(match, isOpen), row })

/** The open alerts and the unacknowledged matches. Those of a monitor join the alert to which their newest belongs. */
const matchItems = ({ firing, unacknowledged: { groups, cursor } }: Incidents): ReadonlyArray<Item> => {
  const unseen = new Map(
    groups
      .toSorted((a, b) => a.monitor.localeCompare(b.monitor))
      .map((group) => [group.newest.alert?.firingMatchId ?? group.newest.id, { ...group, upTo: cursor }]),
  )
  const open = firing.groups.flatMap(({ count, alerts }) =>
    alerts.map((match) => {
      const id = match.alert!.firingMatchId
      const more = match === alerts.at(-1) ? count - alerts.length : 0
      const row = <AlertRow key={id} match={match} group={unseen.get(id)} more={more} />
      unseen.delete(id)
      return matchItem(match.lastUpdate ?? match, true, row)
    }),
  )
  const others = Array.from(unseen.values(), (group) =>
    matchItem(group.newest, group.newest.firing, <UnseenRow key={`monitor ${group.monitor}`} group={group} />),
  )
  return [...open, ...others]
}

const faultItem = ([key, faults]: readonly [string, ReadonlyArray<Fault>]): Item => ({
  severity: faults[0]!.severity,
  kind: "fault",
  row: <FaultRow key={key} faults={faults} isNamed />,
})

type Silence = ResultOf<typeof SILENCES>["silences"][number]

const silenceItem = ({ id, match, sinks, faults, from, until, comment }: Silence): Item => {
  const isPlanned = startsLater({ from })
  const row = (
    <li key={`silence ${id}`}>
      <div>
        <div className="row">
          <Badge tone={isPlanned ? "neutral" : "warning"}>{isPlanned ? "Planned" : "Silenced"}</Badge>
          <strong>
            <MatchInWords match={match} isInTable />
          </strong>
          <span className="muted">
            {isPlanned ? "Starts" : "Ends"} <Time value={isPlanned ? from : until} /> · matches{" "}
            {faults && "and faults "}
            kept from {sinks === null ? "all destinations" : idsOf(sinks).join(", ")}
          </span>
        </div>
        {comment && <p>{visible(comment)}</p>}
      </div>
      <LinkButton href={paths.silences()}>Extend or end</LinkButton>
    </li>
  )
  if (isPlanned) return { severity: "INFO", kind: "planned silence", row }
  // A silence of everything hides every alarm, so it must not be folded away.
  return { severity: selectsAll(match) ? "CRITICAL" : "WARNING", kind: "silence", row }
}

interface Props {
  readonly incidents: Incidents | undefined
  readonly faults: ReadonlyArray<Fault> | undefined
  /** What follows the list, or comes before one that has only plans. */
  readonly children: ReactNode
}

/** The one list of what needs a person, the worst first. It shows what is known while other parts cannot be read. */
export const Attention = ({ incidents, faults = [], children }: Props) => {
  const [isExpanded, setExpanded] = useState(false)
  const hasSilences = Boolean(incidents?.silences.length)
  const silences = useApi(SILENCES, {}, { everyMs: 15_000, enabled: hasSilences })
  const items = [
    ...(incidents ? matchItems(incidents) : []),
    ...Array.from(byResource(faults), faultItem),
    ...(hasSilences && silences.data ? silences.data.silences.map(silenceItem) : []),
  ].toSorted(worstFirst)
  const folded = new Set(items.filter(mayBeFolded).slice(FEW))
  const listed = incidents?.firing.groups.reduce((sum, { count }) => sum + count, 0) ?? 0
  const unlisted = (incidents?.firing.totalCount ?? 0) - listed
  const isUrgent = items.some(({ kind }) => kind !== "planned silence")
  const list = items.length > 0 && (
    <Section title={isUrgent ? "Needs attention" : "Coming up"}>
      <ul className="overview-list panel">{items.map((item) => (isExpanded || !folded.has(item)) && item.row)}</ul>
      <div className="row overview-rest">
        {folded.size > 0 && (
          <Button variant="quiet" aria-expanded={isExpanded} onPress={() => setExpanded(!isExpanded)}>
            {isExpanded ? "Show fewer" : `Show ${folded.size} more`}
          </Button>
        )}
        {unlisted > 0 && <Link href={paths.monitors()}>Further monitors have open alerts</Link>}
        {incidents?.unacknowledged.hasMore && (
          <Link href={paths.matches({ severity: "CRITICAL", acknowledged: "false" })}>
            Further monitors have unacknowledged matches
          </Link>
        )}
      </div>
    </Section>
  )
  return (
    <>
      {hasSilences && <Loaded query={silences}>{() => null}</Loaded>}
      {isUrgent && list}
      {children}
      {!isUrgent && list}
    </>
  )
}
