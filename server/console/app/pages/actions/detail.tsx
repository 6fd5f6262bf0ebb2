import { Link } from "wouter"
import { graphql } from "../../api/graphql.ts"
import { useApi, useChange } from "../../api/queries.ts"
import { useHasScope, WithScope } from "../../shell/caller.tsx"
import { paths } from "../../shell/paths.ts"
import { Badge, Status } from "../../ui/badge.tsx"
import { CopyButton } from "../../ui/button.tsx"
import { ConfirmButton } from "../../ui/dialog.tsx"
import { Empty } from "../../ui/empty.tsx"
import { Identifier } from "../../ui/identifiers.tsx"
import { Loaded } from "../../ui/loaded.tsx"
import { MessageText } from "../../ui/message.tsx"
import { Notice } from "../../ui/notice.tsx"
import { Facts, Page, Section } from "../../ui/page.tsx"
import { Table } from "../../ui/table.tsx"
import { ExactTime, Json, sentence, visible } from "../../ui/values.tsx"
import { announce, DELIVERY, type Delivery, type OfDelivery } from "./delivery.ts"
import { ResolveButton } from "./resolve.tsx"
import { isRetracted, RetractionBadge } from "./retraction.tsx"
import { RetryButton } from "./retry.tsx"
import { deliveryState, TONES } from "./states.ts"
import "./actions.css"

const CANCEL = graphql(`
  mutation CancelActionDelivery($id: ID!) {
    cancelActionDelivery(id: $id) {
      id
    }
  }
`)

const REMEDIES: Readonly<Record<string, string>> = {
  attempts_exhausted: "Fix the error, then retry",
  unknown_action: "Restore the action and retry, or cancel",
  event_chain_limit: "Break the loop of events, then cancel",
  outcome_unknown: "Ask the provider whether it carried out the call, then resolve",
  call_refused: "Retry to ask the provider again, or cancel",
  maybe_duplicate: "Cancel if its work was done under another name, and retry only if it was not",
  call_diverged: "Fix the action and retry, or correct the data and cancel",
  crashed: "Fix what ends the process, then retry",
  payload_unreadable: "Deploy a version that reads the payload, then retry",
  held: "Release the hold on the overview. It then runs by itself",
  restored: "Ask the providers whether it ran after the backup, then retry or cancel",
  returned: "Cancel if an earlier delivery has paid or still can, and retry only if none has",
  records_lost: "Look in your tables whether it ran after the backup, and retry only if it did not",
}

const CALL_STATES = {
  INTENT: <Status tone="warning">Unknown</Status>,
  DONE: <Status tone="good">Done</Status>,
  FAILED: <Status tone="bad">Failed</Status>,
}

const Buttons = ({ delivery }: OfDelivery) => {
  const { id, action, retryable, resolvable, cancellable } = delivery
  const cancel = useChange(CANCEL)
  return (
    <WithScope scope="OPERATE">
      {retryable && <RetryButton delivery={delivery} />}
      <WithScope scope="ADMIN">
        {cancellable && (
          <ConfirmButton
            label="Cancel delivery"
            closeLabel="Keep it"
            question={`Cancel the delivery ${id} to ${action}?`}
            onConfirm={() => announce(cancel.mutateAsync({ id }), `${id} is cancelled.`)}
          >
            The action does not run for this event. Calls that it has made are not undone.
            {delivery.event.kind === "RETRACTED" && " It is a retraction, so what the action did for the match stays."}
          </ConfirmButton>
        )}
        {resolvable && <ResolveButton delivery={delivery} />}
      </WithScope>
    </WithScope>
  )
}

/** What an operator's decision rests on. When it changes, an open dialog closes, so that it answers no other question. */
const situationOf = ({ id, state, code, calls }: Delivery): string =>
  JSON.stringify([id, state, code, calls.map((call) => [call.key, call.state, call.sentAt])])

const Reason = ({ delivery: { state, code, reason } }: OfDelivery) =>
  (reason !== null || code !== null) &&
  state !== "SUCCEEDED" && (
    <Notice tone={TONES[state]} title={state === "CANCELLED" ? "It was cancelled" : REMEDIES[code ?? ""]}>
      {reason === null ? "Only admins see the reason." : sentence(reason)}
    </Notice>
  )

const Payload = ({ payload }: { readonly payload: unknown }) => {
  const isAdmin = useHasScope("ADMIN")
  return (
    <Section title="Payload" actions={isAdmin && <CopyButton text={JSON.stringify(payload, null, 2)} />}>
      {isAdmin ? (
        <div className="action-payload">
          <Json value={payload} />
        </div>
      ) : (
        <Empty title="Only admins see payloads" />
      )}
    </Section>
  )
}

const Progress = ({ delivery: { action, state, code, attempts, due, createdAt, settledAt, event } }: OfDelivery) => (
  <Facts
    items={[
      [
        "Action",
        <Link key="action" href={paths.actions({ action })}>
          {action}
        </Link>,
      ],
      ["Event", event.type],
      event.matchId === null
        ? ["Event's id", <Identifier key="id" value={event.id} />]
        : [
            event.kind === "RETRACTED" ? "Retracted match" : "Match",
            <Identifier key="id" value={event.matchId} href={paths.match(event.matchId)} />,
          ],
      ["Tenant", event.tenant && visible(event.tenant)],
      ["Code", code && <code key="code">{code}</code>],
      ["Failed attempts", attempts],
      ["Created", <ExactTime key="time" value={createdAt} />],
      [
        "Next try",
        state === "WAITING" ? <ExactTime key="time" value={due} /> : TONES[state] === "bad" && "When you decide",
      ],
      ["Ended", settledAt && <ExactTime key="time" value={settledAt} />],
    ]}
  />
)

const Calls = ({ delivery: { calls } }: OfDelivery) =>
  calls.length > 0 && (
    <Section title="Calls to providers" description="A call that was sent again with a new key shows only that key.">
      <Table
        label="Calls"
        rows={calls}
        keyOf={({ place }) => String(place)}
        columns={[
          { title: "Operation", cell: ({ operation }) => operation },
          { title: "Outcome", cell: ({ state }) => CALL_STATES[state] },
          { title: "Key", isWide: true, cell: ({ key }) => <Identifier value={key} /> },
          { title: "Sent", isWide: true, cell: ({ sentAt }) => <ExactTime value={sentAt} /> },
        ]}
      />
    </Section>
  )

export default function DeliveryPage({ id }: { readonly id: string }) {
  const query = useApi(DELIVERY, { id }, { everyMs: 2_000 })
  const delivery = query.data?.actionDelivery
  return (
    <Page
      title={`Delivery ${id}`}
      parent={{ href: paths.actions(), title: "Actions" }}
      badges={delivery && <Badge {...deliveryState(delivery.state)} />}
      description={
        delivery?.event.match && (
          <>
            <RetractionBadge event={delivery.event} />
            <MessageText text={delivery.event.match.message.text} isRetracted={isRetracted(delivery.event)} />
          </>
        )
      }
      actions={delivery && <Buttons key={situationOf(delivery)} delivery={delivery} />}
    >
      <Loaded query={query}>
        {() =>
          delivery == null ? (
            <Empty title="There is no such delivery">Succeeded and cancelled ones are removed in time.</Empty>
          ) : (
            <>
              <Reason delivery={delivery} />
              <Calls delivery={delivery} />
              <div className="columns">
                <Section title="Progress">
                  <div className="panel padded">
                    <Progress delivery={delivery} />
                  </div>
                </Section>
                <Payload payload={delivery.event.payload} />
              </div>
            </>
          )
        }
      </Loaded>
    </Page>
  )
}
