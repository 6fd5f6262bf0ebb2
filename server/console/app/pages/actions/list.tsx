import { Fragment, useState } from "react"
import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { capitalised, Status } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Select } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { MessageText, withShortAmounts } from "../../ui/message.tsx"
import { Section } from "../../ui/page.tsx"
import { nextOf, Pager, usePaging } from "../../ui/pager.tsx"
import { useIsPhone } from "../../ui/phone.tsx"
import { Table } from "../../ui/table.tsx"
import { counted, sentence, Time } from "../../ui/values.tsx"
import { type Action, countOf } from "./counts.tsx"
import { type Gist, gistsOf } from "./gist.ts"
import { isRetracted, RetractionBadge } from "./retraction.tsx"
import { RetryAllButton } from "./retry.tsx"
import { deliveryState, type State, STATES } from "./states.ts"

const DELIVERIES = graphql(`
  query ActionDeliveries($action: ID, $state: ActionDeliveryState, $first: Int!, $after: String) {
    actionDeliveries(action: $action, state: $state, newestFirst: true, first: $first, after: $after) {
      pageInfo {
        hasNextPage
        endCursor
      }
      nodes {
        id
        action
        state
        reason
        attempts
        due
        createdAt
        event {
          type
          kind
          matchId
          payload
          match {
            retracted
            message(retraction: false) {
              text
            }
          }
        }
      }
    }
  }
`)

type Delivery = ResultOf<typeof DELIVERIES>["actionDeliveries"]["nodes"][number]

/** Cuts the middle out of a long text. An address stays whole. */
const clipped = (text: string): string => (text.length > 44 ? `${text.slice(0, 20)}…${text.slice(-20)}` : text)

/** What a delivery is about: its match's sentence, or else the kind of its event with a few values. */
const Subject = ({ event, gist }: Pick<Delivery, "event"> & { readonly gist: Gist }) => {
  const { type, matchId, match } = event
  return (
    <span className={match === null ? undefined : "action-sentence"}>
      <RetractionBadge event={event} />
      {match === null ? (
        <>
          {matchId === null ? type : `A match of ${type.replace(/^match:/, "")}`}
          {gist.map(([path, text]) => (
            <Fragment key={path}>
              {" "}
              <span className="action-value">
                <span className="hint">{clipped(path)}</span> <code>{clipped(text)}</code>
              </span>
            </Fragment>
          ))}
        </>
      ) : (
        <MessageText text={withShortAmounts(match.message.text)} isRetracted={isRetracted(event)} />
      )}
    </span>
  )
}

const Outcome = ({ state, attempts, due, reason }: Delivery) => (
  <>
    <Status {...deliveryState(state)} />{" "}
    {attempts > 0 && (
      <span className="hint">
        after {counted(attempts, "failed attempt")}
        {state === "WAITING" && (
          <>
            , due <Time value={due} />
          </>
        )}
      </span>
    )}
    {reason !== null && state !== "SUCCEEDED" && <p className="hint action-reason">{sentence(reason)}</p>}
  </>
)

const Rows = ({ deliveries, selected }: { readonly deliveries: ReadonlyArray<Delivery> } & Pick<Props, "selected">) => {
  const isMasked = ({ action, event }: Delivery) =>
    selected.some(({ name, subscriptions }) => name === action && subscriptions.some(({ type }) => type === event.type))
  const gists = gistsOf(deliveries.map((delivery) => ({ ...delivery.event, isMasked: isMasked(delivery) })))
  return (
    <div className="action-deliveries">
      <Table
        label="Deliveries"
        rows={deliveries.map((delivery, i) => ({ ...delivery, gist: gists[i]! }))}
        keyOf={({ id }) => id}
        columns={[
          {
            title: "Event",
            cell: ({ id, event, gist }) => (
              <Link href={paths.delivery(id)} className="action-delivery">
                <Subject event={event} gist={gist} />
              </Link>
            ),
          },
          { title: "Action", cell: ({ action }) => action },
          { title: "State", cell: (delivery) => <Outcome {...delivery} /> },
          { title: "Id", isMinor: true, cell: ({ id }) => <span className="hint unbroken">{id}</span> },
          { title: "Created", kind: "number", cell: ({ createdAt }) => <Time value={createdAt} /> },
        ]}
      />
    </div>
  )
}

interface Props {
  /** The names of all actions. */
  readonly names: ReadonlyArray<string>
  /** The actions that pass the filter. */
  readonly selected: ReadonlyArray<Action>
  readonly action: string | undefined
  readonly state: State | undefined
}

/** The live list of deliveries, with its filters. */
export const Deliveries = ({ names, selected, action, state }: Props) => {
  const [, setParameters] = useParameters()
  const paging = usePaging({ action, state })
  const variables = { action, state, first: useIsPhone() ? 10 : 25, after: paging.cursor }
  // A pause ends with its view, because the rows of another view must be read.
  const view = JSON.stringify(variables)
  const [pausedAt, setPausedAt] = useState<string | null>(null)
  const isPaused = pausedAt === view
  if (pausedAt !== null && !isPaused) setPausedAt(null)
  const query = useApi(DELIVERIES, variables, { everyMs: 3_000, keepPrevious: true, enabled: !isPaused })
  return (
    <Section title="Deliveries" description="Parked and failed ones are kept until you decide.">
      <div className="filters">
        <Select
          label="Action"
          isLabelHidden
          options={[{ value: "", label: "All actions" }, ...names.map((value) => ({ value, label: value }))]}
          value={action ?? ""}
          onChange={(value) => setParameters({ action: value })}
        />
        <Select
          label="State"
          isLabelHidden
          options={[
            { value: "", label: "All states" },
            ...STATES.map((value) => ({ value, label: `${capitalised(value)} (${countOf(selected, value).text})` })),
          ]}
          value={state ?? ""}
          onChange={(value) => setParameters({ state: value.toLowerCase() })}
        />
        {state === "FAILED" && countOf(selected, state).count > 0 && <RetryAllButton action={action} />}
        <Button variant="quiet" onPress={() => setPausedAt(isPaused ? null : view)}>
          {isPaused ? "Resume the list" : "Pause the list"}
        </Button>
      </div>
      <Loaded query={query}>
        {({ actionDeliveries: { nodes, pageInfo } }) => (
          <>
            {nodes.length > 0 ? (
              <Rows deliveries={nodes} selected={selected} />
            ) : (
              !query.isPlaceholderData && (
                <Empty title={`No ${paging.page > 0 ? "further" : (state?.toLowerCase() ?? "stored")} deliveries`} />
              )
            )}
            <Pager paging={paging} next={nextOf(pageInfo)} labels={["Newer", "Older"]} />
          </>
        )}
      </Loaded>
    </Section>
  )
}
