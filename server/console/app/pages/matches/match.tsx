import { Link } from "wouter"
import { hasBalance, lossOf } from "../../../loss.ts"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { CopyButton, LinkButton } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Identifier } from "../../ui/identifiers.tsx"
import { Loaded, Loading } from "../../ui/loaded.tsx"
import { MessageCard, WholeMessage } from "../../ui/message.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Facts, Page, Section } from "../../ui/page.tsx"
import { Age, counted, ExactTime, formatInteger, Json, visible } from "../../ui/values.tsx"
import { AcknowledgeButton, Acknowledged, MatchAcknowledgement } from "./acknowledge.tsx"
import { AlertEnd } from "./alert-end.tsx"
import { Deliveries, Failures } from "./deliveries.tsx"
import { POLL_MS } from "./live-matches.ts"
import { LossPanel } from "./loss-panel.tsx"
import { MatchDeliveries } from "./outcomes.tsx"
import { Retracted } from "./retracted.tsx"
import { Silenced } from "./silenced.tsx"
import { severityOf, StoryMatch, useStory } from "./story.tsx"
import { WaitingPanel } from "./waiting-panel.tsx"
import { isShownWhole, waitingOf } from "./waiting.ts"
import "./matches.css"

const MATCH = graphql(
  `
    query Match($id: ID!) {
      match(id: $id) {
        ...StoryMatch
        firing
        routine
        silences {
          until
          sinks
        }
        ...MatchAcknowledgement
        count
        cursor {
          primary
        }
        alert {
          reminder
          update
        }
        message(retraction: false) {
          ...WholeMessage
        }
        ...MatchDeliveries
      }
    }
  `,
  [StoryMatch, WholeMessage, MatchAcknowledgement, MatchDeliveries],
)

/** A match with everything that its page shows. */
type DetailedMatch = NonNullable<ResultOf<typeof MATCH>["match"]>

/** A sum with its unit. The message has an amount only if it is certain what the gate adds up. */
const totalOf = (sum: string, amount: StoryMatch["message"]["amount"]): string => {
  if (amount === null) return `${formatInteger(sum)} base units`
  return `${amount.value.replace(/^\d+/, (whole) => formatInteger(whole))} ${visible(amount.asset)}`
}

const Origin = ({
  match: { id, monitor, network, time, cursor, alert, sum, count, message },
}: {
  readonly match: DetailedMatch
}) => (
  <div className="panel padded">
    <Facts
      items={[
        [
          "Monitor",
          <Link key="monitor" href={paths.monitor(monitor)}>
            {monitor}
          </Link>,
        ],
        [
          "Network",
          <Link key="network" href={paths.network(network)}>
            {network}
          </Link>,
        ],
        ["Time", time && <ExactTime key="time" value={time} />],
        ["Block", formatInteger(cursor.primary)],
        ["Total", sum !== null && `${totalOf(sum, message.amount)} from ${counted(count ?? 0, "hit")}`],
        ["Alert since", alert && <ExactTime key="since" value={alert.since} />],
        ["Alert key", alert?.key ? <code key="key">{visible(alert.key)}</code> : null],
        [
          alert?.update ? "Updates" : alert?.reminder ? `Reminder ${alert.reminder} of` : "Ends",
          alert !== null && alert.id !== id && (
            <Link key="alert" href={paths.match(alert.id)}>
              The match that fired
            </Link>
          ),
        ],
        ["Id", <Identifier key="id" value={id} />],
      ]}
    />
  </div>
)

/** Shows a loss or a waiting call as a picture. Its message is then folded, unless it says more. */
const Summary = ({ match }: { readonly match: DetailedMatch }) => {
  const { story, query } = useStory(match, waitingOf(match) !== undefined || hasBalance(match))
  if (query?.isPending) return <Loading />
  const loss = lossOf(story)
  const call = waitingOf(story.at(-1)!)
  const summary = (
    <div className="match-summary">
      <MessageCard
        message={match.message}
        match={loss?.transaction ? undefined : match}
        isRetracted={match.retracted}
        isRoutine={match.routine}
      />
      <Origin match={match} />
    </div>
  )
  const saysMore = match.message.status === "RESOLVED" || (call ? !isShownWhole(call) : loss?.hasMore)
  return (
    <>
      {query && <Loaded query={query}>{() => null}</Loaded>}
      {loss && <LossPanel loss={loss} story={story} shown={match.id} />}
      {call && <WaitingPanel story={story} isFollowed={match.firing || match.alert === null} />}
      {match.firing && (
        <Notice tone={severityOf(story) === "CRITICAL" ? "bad" : "warning"} title="This alert is still open">
          <div aria-live="off">
            Firing for <Age since={match.alert!.since} />
            <Silenced silences={match.silences} />
          </div>
        </Notice>
      )}
      {!match.firing && !match.retracted && match.alert?.status === "FIRING" && !call?.waiting.ended && (
        <AlertEnd id={match.id} />
      )}
      <Acknowledged match={match} />
      {(loss ?? call) ? (
        <details className="fold" open={saysMore}>
          <summary>Message and monitor</summary>
          {summary}
        </details>
      ) : (
        summary
      )}
    </>
  )
}

const Details = ({ match }: { readonly match: DetailedMatch }) => (
  <>
    {match.retracted && <Retracted match={match} />}
    <Failures match={match} />
    <Summary match={match} />
    <Section title="What happened at each sink">
      <Deliveries match={match} />
    </Section>
    <details className="fold">
      <summary>Event as JSON</summary>
      <div className="section">
        <div>
          <CopyButton text={JSON.stringify(match.event, null, 2)} />
        </div>
        <Json value={match.event} />
      </div>
    </details>
  </>
)

export const Match = ({ id }: { readonly id: string }) => {
  const query = useApi(MATCH, { id }, { everyMs: POLL_MS })
  const found = query.data?.match
  return (
    <Page
      title={found?.message.title ?? "Match"}
      parent={{ href: paths.matches(), title: "Matches" }}
      actions={
        found && (
          <>
            {found.needsAcknowledgement && (
              <AcknowledgeButton
                target={{ match: found.id }}
                variant={found.routine && found.message.severity !== "CRITICAL" ? undefined : "primary"}
              />
            )}
            <LinkButton href={paths.matches({ monitor: found.monitor })}>More like this</LinkButton>
            <WithScope scope="OPERATE">
              <LinkButton
                href={paths.newSilence({
                  monitor: found.monitor,
                  key: found.alert?.key || undefined,
                  severity: found.alert ? found.message.severity : undefined,
                })}
              >
                Silence
              </LinkButton>
            </WithScope>
          </>
        )
      }
    >
      <Loaded query={query}>
        {({ match }) =>
          match === null ? (
            <Empty title="This match is not stored">
              The feed keeps matches for a limited time. If the link is new, check that it is complete and that it is
              for this server.
            </Empty>
          ) : (
            <Details match={match} />
          )
        }
      </Loaded>
    </Page>
  )
}
