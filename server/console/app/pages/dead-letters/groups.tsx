import { Link } from "wouter"
import { useHasScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Facts } from "../../ui/page.tsx"
import { Pager, usePaging } from "../../ui/pager.tsx"
import { Table } from "../../ui/table.tsx"
import { counted, formatInteger, Time, visible } from "../../ui/values.tsx"
import { DiscardButton } from "./discard.tsx"
import { JobButton } from "./job-panel.tsx"
import { discardAll, type Group, replayAll, type Selection } from "./plans.ts"

/** By how a reason starts. The first that fits applies. */
const REMEDIES: ReadonlyArray<readonly [RegExp, string]> = [
  [/^transient: sink down/, "They are sent when the receiver recovers."],
  [/^\w+: a retraction that must be sent first/, "Make the receiver accept retractions, then replay."],
  [/^transient/, "Replay when the receiver has recovered."],
  [/^rate_limited/, "Reduce the sink's load with a throttle or digests, then replay."],
  [/^permanent: too large/, "Shorten the sink's template or raise the receiver's limit, then replay."],
  [/^permanent: throttled/, "The sink's throttle held them back. Replays are not throttled."],
  [/^permanent: sink paused/, "Resume the sink, then replay."],
  [/^permanent: sink .* does not exist/, "Create the sink again and resend, or correct the receiver and discard."],
  [/^permanent: (reads|token)\b/, "No node gave the state, so these events may not match. Check them before a replay."],
  [
    /^permanent: (predicate|gate)\b/,
    "The monitor failed on these events, so they may not match. Check them before a replay.",
  ],
  [/^permanent/, "Fix the sink or its receiver, then replay."],
]

const remedyOf = ({ cause }: Group) => REMEDIES.find(([pattern]) => pattern.test(cause))?.[1]

const contentOf = ({ count, canonical, retractions }: Group): string =>
  [
    counted(canonical, "match", "matches"),
    counted(count - canonical - retractions, "retracted match", "retracted matches"),
    counted(retractions, "retraction"),
  ]
    .filter((part) => !part.startsWith("0"))
    .join(", ")

const SinkLink = ({ sink }: Group) => <Link href={paths.sink(sink)}>{sink}</Link>

const PAGE = 50

export const Groups = ({ filter, groups }: Selection) => {
  // A page can disappear with its last cause.
  const paging = usePaging({ ...filter, pages: Math.ceil(groups.length / PAGE) })
  const start = Number(paging.cursor)
  const buttons = (group: Group) => {
    const selection = { filter: { ...filter, group: group.id }, total: group.count, groups: [group] }
    const which = `${group.sink}: ${group.cause}`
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
                <Link href={paths.deadLetters({ ...filter, group: group.id })}>{visible(group.cause)}</Link>
                <p className="hint">{remedyOf(group)}</p>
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
        ["Cause", <strong key="cause">{visible(group.cause)}</strong>],
        ["Newest reason", group.reason !== group.cause && visible(group.reason)],
        ["What to do", remedyOf(group)],
        ["Sink", <SinkLink key="sink" {...group} />],
        ["Networks", group.networks.join(", ")],
        ["Content", contentOf(group)],
      ]}
    />
  </div>
)
