import { Link } from "wouter"
import { remedyOfGroup } from "../../../../../core/model/letter-remedies.ts"
import { SET_ASIDE_REASONS } from "../../../../../core/model/set-aside.ts"
import { useHasScope } from "../../shell/caller.tsx"
import { pageOfRecipient, paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { Facts } from "../../ui/page.tsx"
import { Pager, usePaging } from "../../ui/pager.tsx"
import { Table } from "../../ui/table.tsx"
import { counted, formatInteger, Time, visible } from "../../ui/values.tsx"
import { DiscardButton } from "./discard.tsx"
import { JobButton } from "./job-panel.tsx"
import { discardAll, type Group, isSetAside, replayAll, type Selection } from "./plans.ts"

const contentOf = ({ count, canonical, retractions }: Group): string =>
  [
    canonical > 0 && counted(canonical, "match", "matches"),
    count > canonical + retractions && counted(count - canonical - retractions, "retracted match", "retracted matches"),
    retractions > 0 && counted(retractions, "retraction"),
  ]
    .filter(Boolean)
    .join(", ")

const SinkLink = ({ sink }: Group) => <Link href={pageOfRecipient(sink)}>{sink}</Link>

/** The cause of a group. That of payments which are set aside ends with their code, and is put into words. */
const causeOf = (group: Group): string => {
  const [, why] = Object.entries(SET_ASIDE_REASONS).find(([code]) => group.cause.endsWith(code)) ?? []
  return isSetAside(group) && why !== undefined ? `Payment set aside: ${why}` : visible(group.cause)
}

const PAGE = 50

export const Groups = ({ filter, groups }: Selection) => {
  // A page can disappear with its last cause.
  const paging = usePaging({ ...filter, pages: Math.ceil(groups.length / PAGE) })
  const start = Number(paging.cursor)
  const buttons = (group: Group) => {
    const selection = { filter: { ...filter, group: group.id }, total: group.count, groups: [group] }
    const which = `${group.sink}: ${group.cause}`
    if (isSetAside(group))
      return (
        <LinkButton aria-label={`Review ${which}`} href={paths.deadLetters(selection.filter)}>
          Review
        </LinkButton>
      )
    return (
      <div className="row">
        {group.canonical > 0 && (
          <JobButton aria-label={`Replay ${which}`} plan={() => replayAll(selection)}>
            Replay
          </JobButton>
        )}
        <DiscardButton
          aria-label={`Discard ${which}`}
          discard={() => ({ plan: discardAll(selection), retractions: group.retractions })}
        >
          Discard
        </DiscardButton>
      </div>
    )
  }
  return (
    <>
      <Table
        label="Causes"
        rows={groups.slice(start, start + PAGE)}
        keyOf={({ id }) => id}
        columns={[
          {
            title: "Cause",
            cell: (group) => (
              <>
                <Link href={paths.deadLetters({ ...filter, group: group.id })}>{causeOf(group)}</Link>
                <p className="hint">{remedyOfGroup(group)}</p>
              </>
            ),
          },
          { title: "Sink", cell: (group) => <SinkLink {...group} /> },
          {
            title: "Network",
            isMinor: true,
            cell: ({ networks }) => (networks.length === 1 ? networks[0] : counted(networks.length, "network")),
          },
          { title: "Dead letters", kind: "number", cell: ({ count }) => formatInteger(count) },
          { title: "Oldest", kind: "number", isMinor: true, cell: ({ oldestAt }) => <Time value={oldestAt} /> },
          { title: "Newest", kind: "number", cell: ({ newestAt }) => <Time value={newestAt} /> },
          useHasScope("OPERATE") && { title: "Actions", kind: "actions", cell: buttons },
        ]}
      />
      <Pager paging={paging} next={groups.length > start + PAGE ? String(start + PAGE) : null} />
    </>
  )
}

export const GroupFacts = ({ group }: { readonly group: Group }) => (
  <div className="panel padded">
    <Facts
      items={[
        ["Cause", <strong key="cause">{causeOf(group)}</strong>],
        ["Newest reason", !isSetAside(group) && group.reason !== group.cause && visible(group.reason)],
        ["What to do", remedyOfGroup(group)],
        ["Sink", <SinkLink key="sink" {...group} />],
        ["Networks", group.networks.join(", ")],
        ["Content", contentOf(group)],
      ]}
    />
  </div>
)
