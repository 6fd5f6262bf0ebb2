import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { LinkButton } from "../../ui/button.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { placeOf } from "../../ui/message.tsx"
import { Notice } from "../../ui/notice.tsx"
import type { StoryMatch } from "./story.tsx"

const CANDIDATES = graphql(`
  query SuccessorCandidates($network: ID!, $monitor: ID!, $since: DateTime, $until: DateTime, $search: String) {
    matches(
      network: $network
      monitor: $monitor
      since: $since
      until: $until
      search: $search
      includeRetracted: true
      first: 200
    ) {
      nodes {
        id
        retracted
        paymentId
        alert {
          key
          status
        }
        message(retraction: false) {
          text
        }
      }
    }
  }
`)

type Candidate = ResultOf<typeof CANDIDATES>["matches"]["nodes"][number]

/** How often the successor is searched for. A search by hash reads the whole feed. */
const POLL_MS = 15_000

/** How much earlier or later than a retracted alarm without a transaction the new branch may raise it. */
const NEAR_MS = 600_000

/**
 * The match that has replaced a retracted one, among those that were found after it. The candidates are of its
 * transaction, which may have several alerts, payments or events. Those of an alarm without one are of the same time.
 */
const successorOf = (id: string, candidates: ReadonlyArray<Candidate>): Candidate | undefined => {
  const own = candidates.findLast((one) => one.id === id)
  if (own === undefined) return undefined
  const later = candidates.slice(candidates.indexOf(own) + 1).filter(({ retracted }) => !retracted)
  const { alert, paymentId, message } = own
  if (alert !== null) return later.find((one) => one.alert?.key === alert.key && one.alert.status === alert.status)
  if (paymentId !== null) return later.find((one) => one.paymentId === paymentId)
  return later.find((one) => one.message.text === message.text) ?? later[0]
}

/** Says that a match is retracted. What it reported often returns under another id, and must not seem to be gone. */
export const Retracted = ({ match }: { readonly match: StoryMatch }) => {
  const { id, network, monitor, time, alert } = match
  const { hash } = placeOf(match)
  const search = typeof hash === "string" ? hash : null
  const isByTime = search === null && alert !== null && time !== null
  const [since, until] = isByTime ? [-NEAR_MS, NEAR_MS].map((ms) => new Date(Date.parse(time) + ms).toJSON()) : []
  const enabled = isByTime || search !== null
  const query = useApi(CANDIDATES, { network, monitor, since, until, search }, { enabled, everyMs: POLL_MS })
  const successor = successorOf(id, query.data?.matches.nodes ?? [])
  if (successor !== undefined) {
    return (
      <Notice
        tone="warning"
        title="This match is retracted, and another has replaced it"
        action={<LinkButton href={paths.match(successor.id)}>See the current match</LinkButton>}
      >
        {alert === null ? "Its transaction was mined again." : "The monitor has reported this alert again."}
      </Notice>
    )
  }
  return (
    <>
      <Notice tone="warning" title="This match is retracted">
        It no longer holds, after a reorg, a correction by its source, or a rewind.
      </Notice>
      {query.isError && <Loaded query={query}>{() => null}</Loaded>}
    </>
  )
}
