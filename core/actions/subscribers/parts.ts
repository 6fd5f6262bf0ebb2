import type { Effect } from "effect"
import type { DeliveryName } from "../model/keys.ts"
import type { Subscriptions } from "../model/subscriptions.ts"
import type { Code } from "../store/deliveries.ts"
import type { StoreFailed } from "../store/error.ts"
import type { Store } from "../store/store.ts"
import type { Registry } from "./registry.ts"

/** A process's stores, with what it knows of its own actions and those of other processes. */
export interface ProcessParts {
  /** The stores that hold events, the runtime's first. */
  readonly stores: ReadonlyArray<Store>
  /** The store that actions write to, which holds the recorded calls. */
  readonly written: Store
  readonly registry: Registry
  readonly subscriptionsIn: (store: Store) => Effect.Effect<Subscriptions, StoreFailed>
  /** How long a due delivery waits for a process that has its action, in ms. */
  readonly unknownTimeoutMs: number
}

export interface ChangeListener {
  /** Called when a delivery's state changes. */
  readonly changed: (
    delivery: { readonly store: Store; readonly claimed: DeliveryName },
    state: string,
    code: Code | null,
  ) => Effect.Effect<void>
}
