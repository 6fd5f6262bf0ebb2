import type { Retry } from "../../model/policy.ts"
import type { DeliveryResult } from "./attempts.ts"
import type { SinkRuntime } from "../sinks/sink-handle.ts"

/** Decides how many attempts each delivery of a sink gets. */
export interface AttemptPolicy {
  /** The retry policy for the next delivery; null if it becomes a dead letter without an attempt. */
  readonly next: (runtime: SinkRuntime) => Retry | null
  readonly ended: (result: DeliveryResult) => void
}

/** Uses the sink's own retry policy for every delivery. */
export const byDefinition: AttemptPolicy = { next: ({ retry }) => retry, ended: () => {} }

/** How many deliveries get a single attempt each, after one has used up its retries. */
const CHANCES = 3

/**
 * Keeps a sink that is down from blocking a rollback or a bulk replay. After one delivery uses up its retries, the next
 * three get one attempt each. If those fail too, the rest get none. A success or a new sink config resets this.
 */
export class Probation implements AttemptPolicy {
  #runtime: SinkRuntime | null = null
  /** How many deliveries still get a single attempt. Null while the sink is trusted. */
  #chances: number | null = null

  next(runtime: SinkRuntime): Retry | null {
    if (runtime !== this.#runtime) {
      this.#runtime = runtime
      this.#chances = null
    }
    if (this.#chances === null) return runtime.retry
    if (this.#chances > 0) return { ...runtime.retry, maxAttempts: 1 }
    return null
  }

  ended(result: DeliveryResult): void {
    if (result._tag === "GivenUp") return
    // A rejection shows that the receiver is up.
    if (result._tag === "Delivered" || result.cause !== "transient") this.#chances = null
    else if (this.#chances !== 0) this.#chances = this.#chances === null ? CHANCES : this.#chances - 1
  }
}
