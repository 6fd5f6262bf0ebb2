import { useRef } from "react"
import { Link } from "wouter"
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { useApi, useChange } from "../../api/queries.ts"
import { request } from "../../api/request.ts"
import { useHasScope, WithScope } from "../../shell/caller.tsx"
import { useParameters } from "../../shell/location.ts"
import { paths } from "../../shell/paths.ts"
import { ConfirmButton } from "../../ui/dialog.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Select } from "../../ui/fields.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { Section } from "../../ui/page.tsx"
import { nextOf, Pager, usePaging } from "../../ui/pager.tsx"
import { Table } from "../../ui/table.tsx"
import { toast } from "../../ui/toast.tsx"
import { formatInteger, sentence, Time } from "../../ui/values.tsx"
import { JobButton } from "./job-panel.tsx"
import type { Plan } from "./job.ts"
import { ResolveButton } from "./resolve.tsx"

const ACTIONS = graphql(`
  query Actions {
    actions {
      counts {
        state
        deliveries
      }
    }
  }
`)

const DELIVERIES = graphql(`
  query ActionDeliveries($state: ActionDeliveryState, $after: String) {
    actionDeliveries(state: $state, first: 25, after: $after) {
      totalCount
      pageInfo {
        hasNextPage
        endCursor
      }
      edges {
        node {
          id
          action
          code
          reason
          attempts
          createdAt
          retryable
          resolvable
          cancellable
          event {
            type
            matchId
          }
          calls {
            operation
            key
            state
            sentAt
          }
        }
      }
    }
  }
`)

const RETRY = graphql(`
  mutation RetryActionDelivery($id: ID!) {
    retryActionDelivery(id: $id) {
      id
    }
  }
`)

const RETRY_ALL = graphql(`
  mutation RetryActionDeliveries($after: String) {
    retryActionDeliveries(state: FAILED, after: $after) {
      changed
      endCursor
    }
  }
`)

const CANCEL = graphql(`
  mutation CancelActionDelivery($id: ID!) {
    cancelActionDelivery(id: $id) {
      id
    }
  }
`)

type Delivery = ResultOf<typeof DELIVERIES>["actionDeliveries"]["edges"][number]["node"]

const STATES = { PARKED: "Parked", FAILED: "Failed" }

type State = keyof typeof STATES

const REMEDIES: Readonly<Record<string, string>> = {
  attempts_exhausted: "Fix the error, then retry.",
  unknown_action: "Restore the action and retry, or cancel.",
  event_chain_limit: "Break the loop of events, then cancel.",
  call_refused: "Retry to ask the provider again, or cancel.",
  maybe_duplicate: "Cancel if you renamed the action or its monitor. Retry if it does work of its own.",
  call_diverged: "Fix the action and retry, or correct the data and cancel.",
  crashed: "Fix what ends the process, then retry.",
  payload_unreadable: "Deploy a version that reads the payload, then retry.",
  restored: "It may have run after the backup. Ask the providers, then retry or cancel.",
}

const RETRYING = { name: "Retry", success: "queued" }

async function* retryOne(id: string): Plan["steps"] {
  await request(RETRY, { id })
  yield { succeeded: 1 }
}

/**
 * Retries all failed deliveries of actions, a page at a time. Parked ones are left to be retried one by one, because
 * each may repeat a payment.
 */
async function* retryFailed(): Plan["steps"] {
  let after: string | null = null
  do {
    const { retryActionDeliveries: step }: ResultOf<typeof RETRY_ALL> = await request(RETRY_ALL, { after })
    yield { succeeded: step.changed }
    after = step.endCursor
  } while (after !== null)
}

const Buttons = ({ delivery, onGone }: { readonly delivery: Delivery; readonly onGone: (text: string) => void }) => {
  const { id, action, retryable, resolvable, cancellable } = delivery
  const cancel = useChange(CANCEL)
  return (
    <div className="row">
      {retryable && (
        <JobButton aria-label={`Retry ${id}`} plan={() => ({ ...RETRYING, total: 1, steps: retryOne(id) })}>
          Retry
        </JobButton>
      )}
      <WithScope scope="ADMIN">
        {resolvable && <ResolveButton delivery={delivery} onResolved={() => onGone(`${id} is resolved.`)} />}
        {cancellable && (
          <ConfirmButton
            label="Cancel delivery"
            aria-label={`Cancel delivery ${id}`}
            question={`Cancel the delivery ${id} to ${action}?`}
            onConfirm={() => cancel.mutateAsync({ id }).then(() => onGone(`${id} is cancelled.`))}
          >
            The action does not run for this event. Calls that it has made are not undone.
          </ConfirmButton>
        )}
      </WithScope>
    </div>
  )
}

const Deliveries = ({ counts }: { readonly counts: Readonly<Record<State, number>> }) => {
  const [{ deliveries }, setParameters] = useParameters()
  const states = Object.keys(STATES) as Array<State>
  const state =
    states.find((one) => one === deliveries?.toUpperCase()) ?? states.find((one) => counts[one] > 0) ?? "PARKED"
  const paging = usePaging({ state })
  const query = useApi(DELIVERIES, { state, after: paging.cursor }, { everyMs: 10_000, keepPrevious: true })
  const mayOperate = useHasScope("OPERATE")
  const list = useRef<HTMLDivElement>(null)
  const onGone = (text: string) => {
    toast(text)
    // After the row and its dialog have gone.
    setTimeout(() => list.current?.focus())
  }
  return (
    <Section
      title="Deliveries to actions"
      description="Parked ones wait for an operator, and failed ones are removed in time. The filters above do not apply."
      actions={
        <>
          <Select
            label="State of the deliveries"
            isLabelHidden
            options={states.map((value) => ({ value, label: `${STATES[value]} (${formatInteger(counts[value])})` }))}
            value={state}
            onChange={(value) => setParameters({ deliveries: value.toLowerCase() })}
          />
          {mayOperate && state === "FAILED" && counts.FAILED > 0 && (
            <JobButton plan={() => ({ ...RETRYING, total: counts[state], steps: retryFailed() })}>Retry all</JobButton>
          )}
        </>
      }
    >
      <div ref={list} tabIndex={-1} className="section">
        <Loaded query={query}>
          {({ actionDeliveries: { edges, pageInfo, totalCount } }) =>
            totalCount === 0 ? (
              <Empty title={`No ${state.toLowerCase()} deliveries`} />
            ) : (
              <>
                <Table
                  label="Deliveries to actions"
                  rows={edges.map(({ node }) => node)}
                  keyOf={({ id }) => id}
                  columns={[
                    {
                      title: "Cause",
                      cell: ({ code, reason }) => (
                        <>
                          <p>{sentence(reason ?? code ?? "")}</p>
                          <p className="hint">{REMEDIES[code ?? ""]}</p>
                        </>
                      ),
                    },
                    { title: "Action", cell: ({ action }) => action },
                    {
                      title: "Event",
                      cell: ({ event: { type, matchId } }) =>
                        matchId === null ? type : <Link href={paths.match(matchId)}>{type}</Link>,
                    },
                    { title: "Delivery", isMinor: true, cell: ({ id }) => <code>{id}</code> },
                    { title: "Attempts", kind: "number", isMinor: true, cell: ({ attempts }) => attempts },
                    { title: "Created", kind: "number", cell: ({ createdAt }) => <Time value={createdAt} /> },
                    mayOperate && {
                      title: "Actions",
                      kind: "actions",
                      cell: (delivery) => <Buttons delivery={delivery} onGone={onGone} />,
                    },
                  ]}
                />
                <Pager paging={paging} next={nextOf(pageInfo)} />
              </>
            )
          }
        </Loaded>
      </div>
    </Section>
  )
}

/** The section with the parked and failed deliveries of actions. It shows nothing unless the program has actions. */
export const ActionDeliveries = () => {
  const query = useApi(ACTIONS, {}, { everyMs: 10_000 })
  if (query.isPending) return null
  return (
    <Loaded query={query}>
      {({ actions }) => {
        const count = (state: State) =>
          actions
            .flatMap(({ counts }) => counts)
            .reduce((sum, one) => sum + (one.state === state ? one.deliveries : 0), 0)
        return actions.length > 0 && <Deliveries counts={{ PARKED: count("PARKED"), FAILED: count("FAILED") }} />
      }}
    </Loaded>
  )
}
