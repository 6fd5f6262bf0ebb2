/* The buttons that run deliveries again. Each asks first, and says what can happen twice. */
import { graphql, type ResultOf } from "../../api/graphql.ts"
import { refresh, useChange } from "../../api/queries.ts"
import { request } from "../../api/request.ts"
import { WithScope } from "../../shell/caller.tsx"
import { ConfirmButton } from "../../ui/dialog.tsx"
import { Notice } from "../../ui/notice.tsx"
import { toast } from "../../ui/toast.tsx"
import { formatInteger } from "../../ui/values.tsx"
import { announce, type Delivery, type OfDelivery } from "./delivery.ts"

const RETRY = graphql(`
  mutation RetryActionDelivery($id: ID!) {
    retryActionDelivery(id: $id) {
      id
    }
  }
`)

const RETRY_FAILED = graphql(`
  mutation RetryActionDeliveries($action: ID, $after: String) {
    retryActionDeliveries(action: $action, state: FAILED, after: $after) {
      changed
      skipped
      endCursor
    }
  }
`)

const WHAT_REPEATS =
  "The action runs again from its start. Its transaction commits once, and recorded calls that are done are not sent again. Anything else that it does can happen twice."

const NEW_KEY =
  "A refused call is sent again with a new key. Check that the provider has carried out no earlier request."

const WHAT_IS_SKIPPED =
  "A delivery is skipped if its state has just changed, or if the provider refused a repeat of its call and may have carried out the first. Open each that remains."

/** How a retry can pay twice, by the delivery's code. A cancelled delivery keeps its code. */
const RISKS: Readonly<Record<string, string>> = {
  maybe_duplicate:
    "Another action or monitor got the same event. If that is this one under another name, a retry repeats its work.",
  unknown_action: "If the action was renamed, it may have handled this event under its new name.",
  restored: "It may have run after the backup was made, and the records of those calls are lost.",
  returned: "Its payment has returned after a reorg or rewind, and an earlier delivery may have paid for it.",
  records_lost: "It may have run after the backup was made, and your tables may still have what it wrote.",
  crashed: "Its runs were cut off, perhaps after a payment that no call records. It may also end the process again.",
}

const risksOf = ({ state, code, calls }: Delivery): ReadonlyArray<string> =>
  [
    RISKS[code ?? ""],
    state === "CANCELLED" && "It was cancelled, so someone may have done its work in another way.",
    calls.at(-1)?.state === "FAILED" && NEW_KEY,
  ].filter((risk) => typeof risk === "string")

export const RetryButton = ({ delivery }: OfDelivery) => {
  const { id, action } = delivery
  const retry = useChange(RETRY)
  const risks = risksOf(delivery)
  return (
    <ConfirmButton
      label="Retry"
      question={`Retry the delivery ${id} to ${action}?`}
      variant={risks.length > 0 ? "danger" : "primary"}
      onConfirm={() => announce(retry.mutateAsync({ id }), `${id} is queued.`)}
    >
      {risks.length > 0 && (
        <Notice tone="bad" title="This can pay twice">
          {risks.join(" ")}
        </Notice>
      )}
      <p>{WHAT_REPEATS}</p>
    </ConfirmButton>
  )
}

const retryFailed = async (action: string | undefined): Promise<void> => {
  let changed = 0
  let skipped = 0
  let after: string | null = null
  do {
    const { retryActionDeliveries: step }: ResultOf<typeof RETRY_FAILED> = await request(RETRY_FAILED, {
      action,
      after,
    })
    changed += step.changed
    skipped += step.skipped
    after = step.endCursor
  } while (after !== null)
  await refresh()
  toast(
    `${formatInteger(changed)} queued, ${formatInteger(skipped)} skipped.${skipped > 0 ? ` ${WHAT_IS_SKIPPED}` : ""}`,
  )
}

/** Retries the failed deliveries of one action, or of all. Parked ones have no such button, because each needs a check. */
export const RetryAllButton = ({ action }: { readonly action: string | undefined }) => (
  <WithScope scope="OPERATE">
    <ConfirmButton
      label="Retry all"
      question={`Retry all failed deliveries to ${action ?? "every action"}?`}
      variant="danger"
      onConfirm={() => retryFailed(action)}
    >
      <Notice tone="bad" title="This can pay twice">
        First cancel those whose work was done by hand or by a renamed action. {NEW_KEY}
      </Notice>
      <p>{WHAT_REPEATS}</p>
      <p>{WHAT_IS_SKIPPED}</p>
    </ConfirmButton>
  </WithScope>
)
