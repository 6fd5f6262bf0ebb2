import type { Effect } from "effect"
import type { DeliveryName } from "../model/keys.ts"
import type { Code } from "../store/deliveries.ts"
import type { StoreFailed } from "../store/error.ts"
import type { Store } from "../store/store.ts"
import type { Registry } from "../subscribers/registry.ts"
import type { ActionMetrics } from "./metrics.ts"
import type { Environment } from "./run-action.ts"
import type { BeginWrites } from "./writes.ts"

/** The dependencies for processing a delivery. */
export interface Running extends Environment {
  readonly registry: Registry
  /** How the runs of each action begin their writes. */
  readonly writers: ReadonlyMap<string, BeginWrites>
  /** The id of the runtime's database. */
  readonly databaseId: number
  /** Whether a network has run in this database, and was not deleted since. */
  readonly hasNetwork: (network: string) => Effect.Effect<boolean, Error>
  readonly generation: () => number
  /** Whether any process has ever announced a call that is not `safe`. */
  readonly hasChangingCalls: Effect.Effect<boolean, StoreFailed>
  readonly metrics: ActionMetrics
  /** Called when a delivery's state changes. */
  readonly changed: (
    delivery: { readonly store: Store; readonly claimed: DeliveryName },
    state: string,
    code: Code | null,
  ) => Effect.Effect<void>
}

/** The dependencies for processing a delivery, including those that the runner itself provides. */
export interface InRunner extends Running {
  /** Frees the run's concurrency slot while it waits for its commit. */
  readonly withoutSlot: <A, E>(action: string, commit: Effect.Effect<A, E>) => Effect.Effect<A, E>
}
