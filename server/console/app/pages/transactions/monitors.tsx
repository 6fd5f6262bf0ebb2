/* The stored matches need no node, and so stay useful while it is down. */
import { useEffect } from "react"
import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { paths } from "../../shell/paths.ts"
import { Badge } from "../../ui/badge.tsx"
import { LinkButton } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { MessageBadge, MessageText } from "../../ui/message.tsx"
import { Section } from "../../ui/page.tsx"
import { Pager, usePaging } from "../../ui/pager.tsx"
import { counted, sentence, visible } from "../../ui/values.tsx"
import { DeliveryStates, VerdictBadge } from "../monitors/verdict.tsx"

const MATCHES = graphql(`
  query TransactionMatches($network: ID!, $hash: String!) {
    matches(network: $network, search: $hash, includeRetracted: true, last: 20) {
      pageInfo {
        hasPreviousPage
      }
      edges {
        node {
          id
          monitor
          retracted
          routine
          message(retraction: false) {
            title
            text
            severity
            status
            lapsed
          }
          deliveries {
            sink
            state
            reason
            actions {
              action
              kind
              state
              reason
            }
            retraction {
              state
            }
          }
        }
      }
    }
  }
`)

const VERDICTS = graphql(`
  query TransactionVerdicts($network: ID!, $hash: String!, $after: ID) {
    explainTransaction(network: $network, hash: $hash, after: $after) {
      total
      next
      monitors {
        monitor
        title
        problem
        explanations {
          verdict
          text
          matchId
        }
      }
    }
  }
`)

interface Subject {
  readonly network: string
  readonly hash: string
}

type Match = ResultOf<typeof MATCHES>["matches"]["edges"][number]["node"]
/** What one monitor does with the events of a transaction, and why. */
type MonitorExplanations = ResultOf<typeof VERDICTS>["explainTransaction"]["monitors"][number]

/** How often the transaction's matches are searched for again. Each search reads the whole feed. */
const POLL_MS = 15_000

const rankOf = ({ message }: Match): number => ["CRITICAL", "WARNING", "INFO"].indexOf(message.severity)

const MatchItem = ({ match: { id, monitor, retracted, routine, message, deliveries } }: { readonly match: Match }) => (
  <li className="stack">
    <div className="row">
      {retracted ? <Badge tone="neutral">Retracted</Badge> : <MessageBadge {...message} isRoutine={routine} />}
      <Link href={paths.match(id)}>
        <strong>{message.title}</strong>
      </Link>
    </div>
    <p>
      <MessageText text={message.text} isRetracted={retracted} />
    </p>
    {deliveries.length === 0 && <p className="muted">No delivery is stored.</p>}
    <DeliveryStates monitor={monitor} deliveries={deliveries} />
  </li>
)

/** The verdicts of monitors, from the least to the most telling. */
const ORDER = ["NOT_SELECTED", "PREDICATE_FALSE", "HELD_BY_GATE", "MATCHED", "PREDICATE_FAILED"]

const weightOf = (one: MonitorExplanations["explanations"][number] | undefined): number =>
  one === undefined ? Infinity : 2 * ORDER.indexOf(one.verdict) + Number(one.matchId === null)

const Verdicts = ({ network, hash, matches }: Subject & { readonly matches: ReadonlyArray<Match> }) => {
  const paging = usePaging({ network, hash })
  const query = useApi(VERDICTS, { network, hash, after: paging.cursor }, { once: true, keepPrevious: true })
  const { refetch } = query
  const holding = matches.filter(({ retracted }) => !retracted).length
  // A new match or a retraction outdates the verdicts. At first, this joins the request that is under way.
  useEffect(() => void refetch({ cancelRefetch: false }), [refetch, holding])
  const rowOf = ({ monitor, title, problem, explanations }: MonitorExplanations) => {
    const [main] = explanations.toSorted((a, b) => weightOf(b) - weightOf(a))
    const match = matches.find((one) => one.monitor === monitor && !one.retracted)
    const text =
      "A match names this transaction, although the monitor selects nothing in its block. A later sample does that."
    const isLater = match !== undefined && main?.verdict === "NOT_SELECTED"
    return {
      monitor,
      title,
      problem,
      count: explanations.length,
      main: isLater ? ({ verdict: "MATCHED", matchId: match.id, text } as const) : main,
    }
  }
  return (
    <Section title="What each monitor made of it">
      <Loaded query={query}>
        {({ explainTransaction: { monitors, total, next } }) =>
          total === 0 ? (
            <Empty title="The network has no monitor" />
          ) : (
            <>
              <ul className="panel transaction-list">
                {monitors
                  .map(rowOf)
                  .toSorted((a, b) => weightOf(b.main) - weightOf(a.main))
                  .map(({ monitor, title, problem, count, main }) => (
                    <li key={monitor}>
                      <details>
                        <summary>
                          {main ? <VerdictBadge {...main} /> : <Badge tone="warning">Not known</Badge>} {title}
                        </summary>
                        <p>{main ? visible(main.text) : sentence(problem ?? "")}</p>
                        <Link href={paths.monitor(monitor, { transaction: hash })}>
                          {count > 1 ? `See all ${counted(count, "verdict")}` : `Open ${monitor}`}
                        </Link>
                      </details>
                    </li>
                  ))}
              </ul>
              <Pager paging={paging} next={next}>
                {query.isFetching ? "Asking the node…" : counted(total, "monitor")}
              </Pager>
            </>
          )
        }
      </Loaded>
    </Section>
  )
}

/** Reads the stored matches that name a transaction, the most severe first. */
export const useMatches = (subject: Subject) => {
  const query = useApi(MATCHES, subject, { everyMs: POLL_MS })
  const matches = query.data?.matches.edges.map(({ node }) => node).toSorted((a, b) => rankOf(a) - rankOf(b)) ?? []
  return { query, matches }
}

export const Monitors = ({ isMined, ...subject }: Subject & { readonly isMined: boolean }) => {
  const { query, matches } = useMatches(subject)
  return (
    <div className="columns">
      <Section title="Matches and deliveries">
        <Loaded query={query}>
          {() =>
            matches.length === 0 ? (
              <Empty title="No stored match names this transaction">The feed keeps matches for a limited time.</Empty>
            ) : (
              <ul className="panel transaction-list">
                {matches.map((match, i) => (
                  <MatchItem key={i} match={match} />
                ))}
              </ul>
            )
          }
        </Loaded>
        {query.data?.matches.pageInfo.hasPreviousPage && (
          <LinkButton href={paths.matches({ network: subject.network, search: subject.hash })}>
            See all its matches
          </LinkButton>
        )}
      </Section>
      {isMined && !query.isPending && <Verdicts {...subject} matches={matches} />}
    </div>
  )
}
