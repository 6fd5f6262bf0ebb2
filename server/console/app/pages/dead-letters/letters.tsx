import { useState } from "react"
import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Button } from "../../ui/button.tsx"
import { Dialog } from "../../ui/dialog.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Facts } from "../../ui/page.tsx"
import { nextOf, Pager, usePaging } from "../../ui/pager.tsx"
import { Table } from "../../ui/table.tsx"
import { formatInteger, formatTime, Json, Time, visible } from "../../ui/values.tsx"
import { DiscardButton } from "./discard.tsx"
import { JobButton } from "./job-panel.tsx"
import { discardOne, type Filter, type Group, isUnjudged, replayOne } from "./plans.ts"

const LETTERS = graphql(`
  query DeadLetters($network: ID, $sink: ID, $monitor: ID, $group: ID, $after: String) {
    deadLetters(network: $network, sink: $sink, monitor: $monitor, group: $group, first: 25, after: $after) {
      pageInfo {
        hasNextPage
        endCursor
      }
      edges {
        node {
          id
          kind
          network
          monitor
          matchId
          cursor {
            primary
          }
          attempts
          createdAt
          reason
          whyNot
          payload
        }
      }
    }
  }
`)

type Letter = ResultOf<typeof LETTERS>["deadLetters"]["edges"][number]["node"]

const WHY_NOT: Readonly<Record<string, string>> = {
  CONFLICT: "Not now: its sink is paused, failed or missing, or a replay is running.",
  RETRACTED: "Its match is retracted, so it must not be sent. It is safe to discard.",
  NO_REPLAY_RETRACTED: "Retractions are resent together, because their order matters.",
  NO_REPLAY_PAYLOAD: "Its payload was not kept, so it cannot be sent.",
}

const whyNotOf = ({ whyNot }: Letter) => whyNot && (WHY_NOT[whyNot] ?? whyNot)

const nameOf = ({ kind, cursor }: Letter) =>
  `${kind === "MATCH" ? "Match" : "Retraction"} in block ${formatInteger(cursor.primary)}`

const Details = ({ letter, onClose }: { readonly letter: Letter; readonly onClose: () => void }) => (
  <Dialog title={nameOf(letter)} onClose={onClose}>
    <Facts
      items={[
        ["Reason", visible(letter.reason)],
        ["No replay", whyNotOf(letter)],
        ["Failed", formatTime(Date.parse(letter.createdAt))],
        ["Network", letter.network],
        [
          "Match",
          <Link key="match" href={paths.match(letter.matchId)} className="code">
            {letter.matchId}
          </Link>,
        ],
      ]}
    />
    {letter.payload !== null && <Json value={letter.payload} />}
    <div className="row end">
      <Button onPress={onClose}>Close</Button>
    </div>
  </Dialog>
)

/** What a reason adds to the cause of its group. */
const detailOf = (reason: string, cause: string): string =>
  reason.startsWith(cause) ? reason.slice(cause.length).replace(/^: /, "") : reason

export const Letters = ({ filter, group }: { readonly filter: Filter; readonly group: Group }) => {
  const { cause } = group
  const paging = usePaging(filter)
  const query = useApi(LETTERS, { ...filter, after: paging.cursor }, { everyMs: 10_000, keepPrevious: true })
  const [opened, setOpened] = useState<Letter | null>(null)
  const buttons = (letter: Letter) => (
    <div className="row">
      <WithScope scope="OPERATE">
        {letter.whyNot === null && (
          <JobButton aria-label={`Replay: ${nameOf(letter)}`} plan={() => replayOne(letter.id)}>
            Replay
          </JobButton>
        )}
        {letter.whyNot === null && isUnjudged(group) && (
          <JobButton
            aria-label={`Send unjudged: ${nameOf(letter)}`}
            plan={() => replayOne(letter.id, { sendUnjudged: true })}
          >
            Send unjudged
          </JobButton>
        )}
        <DiscardButton
          aria-label={`Discard: ${nameOf(letter)}`}
          discard={() => ({ plan: discardOne(letter.id), retractions: Number(letter.kind === "RETRACTED") })}
        >
          Discard
        </DiscardButton>
      </WithScope>
      <Button aria-label={`Payload: ${nameOf(letter)}`} onPress={() => setOpened(letter)}>
        Payload
      </Button>
    </div>
  )
  return (
    <Loaded query={query}>
      {({ deadLetters: { edges, pageInfo } }) => (
        <div className="section">
          <Pager paging={paging} next={nextOf(pageInfo)}>
            {edges.length === 0 ? "None are left on this page." : "Oldest first"}
          </Pager>
          <Table
            label="Dead letters"
            rows={edges.map(({ node }) => node)}
            keyOf={({ id }) => id}
            columns={[
              {
                title: "Dead letter",
                cell: (letter) => (
                  <>
                    <Link href={paths.match(letter.matchId)}>{nameOf(letter)}</Link>
                    <p className="hint">{whyNotOf(letter)}</p>
                  </>
                ),
              },
              { title: "Monitor", cell: ({ monitor }) => <Link href={paths.monitor(monitor)}>{monitor}</Link> },
              edges.some(({ node }) => node.reason !== cause) && {
                title: "Detail of the reason",
                isMinor: true,
                cell: ({ reason }) => <p className="letters-reason">{visible(detailOf(reason, cause))}</p>,
              },
              { title: "Attempts", kind: "number", cell: ({ attempts }) => attempts },
              { title: "Failed", kind: "number", cell: ({ createdAt }) => <Time value={createdAt} /> },
              { title: "Actions", kind: "actions", cell: buttons },
            ]}
          />
          {opened && <Details letter={opened} onClose={() => setOpened(null)} />}
        </div>
      )}
    </Loaded>
  )
}
