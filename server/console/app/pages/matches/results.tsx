import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { useParameters } from "../../shell/location.ts"
import { Status, type Tone } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Pager, usePaging } from "../../ui/pager.tsx"
import { counted, visible } from "../../ui/values.tsx"
import { actionStateOf, showsSink } from "./action-states.ts"
import { AcknowledgeAll } from "./acknowledge.tsx"
import { Behind } from "./live.tsx"
import { MatchList } from "./match-list.tsx"
import { NothingFound } from "./nothing-found.tsx"
import { ListedMatch } from "./operations.ts"
import { newestLives, type Selection } from "./selection.ts"
import { mayBeName } from "./suggestions.tsx"

const FOUND = graphql(
  `
    query FoundMatches(
      $network: ID
      $monitor: ID
      $severity: [Severity!]
      $search: String
      $since: DateTime
      $until: DateTime
      $acknowledged: Boolean
      $before: String
    ) {
      matches(
        network: $network
        monitor: $monitor
        severity: $severity
        search: $search
        since: $since
        until: $until
        acknowledged: $acknowledged
        before: $before
        includeRetracted: true
        last: 50
      ) {
        edges {
          node {
            ...ListedMatch
            needsAcknowledgement
            acknowledgement {
              by
            }
            deliveries {
              sink
              state
              actions {
                action
                kind
                state
              }
              retraction {
                state
              }
            }
          }
        }
        pageInfo {
          startCursor
          endCursor
          hasPreviousPage
        }
      }
    }
  `,
  [ListedMatch],
)

/** A match as the search returns it, with its deliveries. */
type MatchSearchResult = ResultOf<typeof FOUND>["matches"]["edges"][number]["node"]

/** How often a search is repeated. That is rare, because each may read the whole feed. */
const POLL_MS = 30_000

const outcomeOf = ({ sink, state, retraction }: MatchSearchResult["deliveries"][number]): readonly [Tone, string] => {
  switch (state) {
    case "DELIVERED":
      return ["good", `Delivered to ${sink}`]
    case "WAITING":
      return ["warning", `Waiting for ${sink}`]
    case "SILENCED":
      return ["neutral", `Silenced for ${sink}`]
    case "DEAD":
      return ["bad", `Failed at ${sink}`]
    case "RETRACTED":
      if (retraction === null) return ["neutral", `No retraction sent to ${sink}`]
      if (retraction.state === "WAITING") return ["warning", `Retraction waiting for ${sink}`]
      return retraction.state === "DEAD" ? ["bad", `Retraction failed at ${sink}`] : ["neutral", `Retracted at ${sink}`]
  }
}

const outcomesOf = ({ deliveries }: MatchSearchResult): ReadonlyArray<readonly [Tone, string]> => {
  const actions = deliveries.flatMap((delivery) => delivery.actions ?? []).map(actionStateOf)
  const outcomes = [
    ...deliveries.filter(showsSink).map(outcomeOf),
    ...actions.map(({ sink, tone, state }) => [tone, `${state} at ${sink}`] as const),
  ]
  return outcomes.length === 0 ? [["neutral", "No delivery is recorded"]] : outcomes
}

const Outcomes = ({ match }: { readonly match: MatchSearchResult }) => (
  <div className="match-outcomes muted">
    {outcomesOf(match).map(([tone, text]) => (
      <Status key={text} tone={tone}>
        {text}
      </Status>
    ))}
    {match.acknowledgement && <span>Acknowledged by {visible(match.acknowledgement.by)}</span>}
  </div>
)

const summaryOf = (found: ReadonlyArray<MatchSearchResult>, page: number, hasOlder: boolean): string => {
  const count = counted(found.length, "match", "matches")
  const retracted = found.filter((match) => match.retracted).length
  const part = page > 0 ? `${count} on page ${page + 1}` : hasOlder ? `Newest ${count}` : count
  return retracted === 0 ? part : `${part}, ${retracted} retracted`
}

/** The stored matches that a search or a period selects, with what became of each. */
export const Results = ({ selection }: { readonly selection: Selection }) => {
  // Not by the selection, whose range counts back from another time when the reader returns.
  const paging = usePaging(useParameters()[0])
  const query = useApi(FOUND, { ...selection, before: paging.cursor }, { everyMs: POLL_MS, keepPrevious: true })
  const problem = query.error?.problems[0]
  if (problem?.path === "search")
    return (
      <Notice tone="warning" title="Nothing was searched">
        {mayBeName(selection.search) ? "No single address has exactly this name." : `The text ${problem.message}.`}
      </Notice>
    )
  if (problem?.path === "until")
    return (
      <Notice tone="warning" title="Nothing was searched">
        The time range ends before it begins.
      </Notice>
    )
  const forward = (cursor: string) => {
    paging.forward(cursor)
    // The button that has the keyboard's focus must stay in view.
    if (!document.activeElement?.matches(":focus-visible")) scrollTo(0, 0)
  }
  return (
    <Loaded query={query}>
      {({ matches: { edges, pageInfo } }) => {
        const found = newestLives(edges)
        const mayNeedAcknowledgement = pageInfo.hasPreviousPage || found.some((match) => match.needsAcknowledgement)
        return (
          <>
            <div className="match-bar">
              <p role="status">
                <span>{summaryOf(found, paging.page, pageInfo.hasPreviousPage)}</span>
                <Behind network={selection.network} />
              </p>
              {mayNeedAcknowledgement && selection.acknowledged !== true && pageInfo.endCursor !== null && (
                <AcknowledgeAll filter={selection} upTo={pageInfo.endCursor} />
              )}
              <Button isPending={query.isFetching} onPress={() => void query.refetch()}>
                Refresh
              </Button>
            </div>
            <div className="section">
              <MatchList
                rows={found.map((node) => ({ node, details: <Outcomes match={node} /> }))}
                empty={paging.page === 0 && <NothingFound selection={selection} />}
              />
              {selection.search !== undefined && found.length > 0 && (
                <p className="hint">These are only the events that monitors matched. The chain may have more.</p>
              )}
              <Pager
                paging={{ ...paging, forward }}
                next={pageInfo.hasPreviousPage ? pageInfo.startCursor : null}
                labels={["Newer", "Older"]}
              />
            </div>
          </>
        )
      }}
    </Loaded>
  )
}
