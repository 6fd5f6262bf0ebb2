import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { Loaded } from "../../ui/loaded.tsx"
import { formatLocalTime } from "../../ui/time-field.tsx"
import { counted } from "../../ui/values.tsx"

const HISTORY = graphql(`
  query MatchHistory($network: ID) {
    matchHistory(network: $network) {
      network
      since
      trimmed
    }
  }
`)

const NAMED_NETWORKS = 3

const timeOf = (since: string | null) => (since === null ? "an unknown time" : formatLocalTime(Date.parse(since)))

/**
 * Says how far back the stored matches reach. The networks with the shortest history come first, because a search
 * misses the most there.
 */
const wordsFor = (all: ResultOf<typeof HISTORY>["matchHistory"]): string => {
  const latestFirst = all.toSorted((a, b) => (b.since ?? "9").localeCompare(a.since ?? "9"))
  const trimmed = latestFirst.filter((one) => one.trimmed)
  if (trimmed.length === 0) {
    const since = latestFirst.at(-1)?.since
    return since ? `The history reaches back to ${timeOf(since)}.` : "The history has every match so far."
  }
  const parts = trimmed.slice(0, NAMED_NETWORKS).map(({ network, since }) => `to ${timeOf(since)} on ${network}`)
  if (trimmed.length > parts.length) parts.push(`further on ${counted(trimmed.length - parts.length, "more network")}`)
  return `The history reaches back ${parts.join("; ")}. Older matches have expired there.`
}

/** Says how far back a search or a download reaches. */
export const History = ({ network }: { readonly network?: string }) => (
  <Loaded query={useApi(HISTORY, { network }, { everyMs: 60_000 })}>
    {({ matchHistory }) => <p className="hint">{wordsFor(matchHistory)}</p>}
  </Loaded>
)
