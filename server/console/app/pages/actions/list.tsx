import { useState } from "react"
import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi } from "../../api/queries.ts"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { Badge, capitalised, Status } from "../../ui/badge.tsx"
import { Button } from "../../ui/button.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Select } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Section } from "../../ui/page.tsx"
import { nextOf, Pager, usePaging } from "../../ui/pager.tsx"
import { Table } from "../../ui/table.tsx"
import { counted, sentence, Time } from "../../ui/values.tsx"
import { type Action, countOf } from "./counts.tsx"
import { gistsOf } from "./gist.ts"
import { RetryAllButton } from "./retry.tsx"
import { deliveryState, type State, STATES } from "./states.ts"

const DELIVERIES = graphql(`
  query ActionDeliveries($action: ID, $state: ActionDeliveryState, $after: String) {
    actionDeliveries(action: $action, state: $state, newestFirst: true, first: 25, after: $after) {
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
        }
      }
    }
  }
`)

type Delivery = ResultOf<typeof DELIVERIES>["actionDeliveries"]["nodes"][number]

/** Cuts the middle out of a text that is longer than an address. */
const clipped = (text: string): string => (text.length > 44 ? `${text.slice(0, 20)}…${text.slice(-20)}` : text)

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
    <Table
      label="Deliveries"
      rows={deliveries.map((delivery, i) => ({ ...delivery, gist: gists[i]! }))}
      keyOf={({ id }) => id}
      columns={[
        {
          title: "Delivery",
          cell: ({ id, action, event, gist }) => (
            <Link href={paths.delivery(id)} className="action-delivery">
              <span className="row name">
                {action} {event.kind === "RETRACTED" && <Badge tone="neutral">Retraction</Badge>}{" "}
                <span className="hint">{id}</span>
              </span>
              <span className="row action-gist">
                {gist.map(([path, text]) => (
                  <span key={path}>
                    <span className="hint">{clipped(path)}</span> <code>{clipped(text)}</code>
                  </span>
                ))}
              </span>
            </Link>
          ),
        },
        { title: "State", isWide: true, cell: (delivery) => <Outcome {...delivery} /> },
        { title: "Event", cell: ({ event }) => event.type },
        { title: "Created", kind: "number", cell: ({ createdAt }) => <Time value={createdAt} /> },
      ]}
    />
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
  const variables = { action, state, after: paging.cursor }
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
