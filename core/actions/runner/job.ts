import type { AppliedRow } from "../store/applied.ts"
import type { RecordedCall } from "../store/calls.ts"
import type { Claimed } from "../store/claim.ts"
import type { Held } from "../store/deliveries.ts"
import type { RunId } from "../store/records.ts"
import type { Store } from "../store/store.ts"

/** A delivery that was claimed and is to be run. */
export interface Job {
  /** The store that holds its event. */
  readonly store: Store
  readonly claimed: Claimed
  readonly held: Held
  /** The run's key and number. Run numbers are kept in the store that actions write to. */
  readonly run: RunId
  /** Whether an earlier run already handled the delivery. */
  readonly handled: boolean
  readonly calls: ReadonlyArray<RecordedCall>
  /** The payment that its match reports, if its action counts payments. */
  readonly payment: string | undefined
  /** The rows of its match and its payment, if its action has applied them. */
  readonly applied: ReadonlyArray<AppliedRow>
  /** Whether the delivery runs again because its commit failed. */
  readonly isRerun: boolean
}

/** The public id of a delivery. */
export const shownId = (store: string, pk: number): string => `${store}:${pk}`
