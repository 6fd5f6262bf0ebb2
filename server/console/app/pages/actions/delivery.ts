import { graphql, type ResultOf } from "../../api/graphql.ts"
import type { ApiError } from "../../api/request.ts"
import { toast } from "../../ui/toast.tsx"

export const DELIVERY = graphql(`
  query ActionDelivery($id: ID!) {
    actionDelivery(id: $id) {
      id
      action
      state
      code
      reason
      attempts
      due
      createdAt
      settledAt
      retryable
      resolvable
      cancellable
      resultSchema
      event {
        id
        type
        kind
        tenant
        matchId
        payload
        match {
          retracted
          message(retraction: false) {
            text
          }
        }
      }
      calls {
        place
        operation
        key
        state
        sentAt
      }
    }
  }
`)

export type Delivery = NonNullable<ResultOf<typeof DELIVERY>["actionDelivery"]>

export interface OfDelivery {
  readonly delivery: Delivery
}

/** Shows a toast when a decision is made. A conflict gets one too, because the delivery's change closes the dialog. */
export const announce = (decision: Promise<unknown>, success: string): Promise<void> =>
  decision.then(
    () => toast(success),
    (error: ApiError) => {
      if (error.code === "CONFLICT") toast(error.message, "bad")
      throw error
    },
  )
