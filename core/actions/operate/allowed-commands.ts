import type { DeliveryState } from "../store/views.ts"

type Status = { readonly state: DeliveryState; readonly code: string | null }

/** The states that can be retried. A waiting delivery becomes due at once. */
export const RETRYABLE = ["failed", "parked", "cancelled", "waiting"] as const satisfies ReadonlyArray<DeliveryState>

/** The states that can be cancelled. */
export const CANCELLABLE = ["waiting", "failed", "parked"] as const satisfies ReadonlyArray<DeliveryState>

/** Whether a delivery is parked because the outcome of its call is unknown. */
export const isResolvable = ({ state, code }: Status): boolean => state === "parked" && code === "outcome_unknown"

/** Whether a delivery can be retried. One with an unknown outcome cannot, because that would only park it again. */
export const isRetryable = (delivery: Status): boolean =>
  RETRYABLE.some((state) => state === delivery.state) && !isResolvable(delivery)

export const isCancellable = ({ state }: Status): boolean => CANCELLABLE.some((one) => one === state)
