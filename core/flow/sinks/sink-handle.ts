import { Effect } from "effect"
import { Signal } from "../../base/signal.ts"
import type { Aggregate, Retry, Throttle } from "../../model/policy.ts"
import type { Sink } from "../../plugin/contract/sink.ts"
import type { SinkMetrics } from "./sink-metrics.ts"
import type { SinkSecret } from "./sink-secret.ts"
import type { Turns } from "./turns.ts"

/** A built sink with its policies, shared by the workers of all networks. */
export interface SinkRuntime {
  readonly sink: Sink
  readonly isDestination: boolean
  /** Where it opens incidents: the plugin's name and a hash, for each of `incidentsAt`. */
  readonly receivers?: ReadonlyArray<string> | undefined
  readonly retry: Retry
  readonly throttle: Throttle | null
  readonly aggregate: Aggregate | null
  /** The maximum number of concurrent deliveries per network. */
  readonly concurrency: number
  /** Tracks how the receiver responds to the sink's `file:` secrets. It is absent if the sink has none. */
  readonly secret?: SinkSecret
  readonly metrics: SinkMetrics
  /** Makes the attempts of all networks take turns, if the sink has `ready`. */
  readonly turns: Turns
}

/** Whether a sink is a pager, as opposed to a chat or a sink for programs. It is false while the sink has no runtime. */
export const opensIncidents = ({ runtime }: SinkHandle): boolean => runtime?.receivers !== undefined

/**
 * Holds a sink's current runtime, which is replaced when its config changes. Workers notice a change or a pause at
 * once, even during a backoff or an attempt. They wait while there is no runtime.
 */
export class SinkHandle {
  #runtime: SinkRuntime | null = null
  #error: string | null = null
  #isMissing = false
  #isDurable = false
  #paused: string | null = null
  /** Why every delivery fails until somebody acts, or why a destination refused the last one. A change of the sink clears it. */
  blocked: string | null = null
  readonly #changed = new Signal()

  /** A handle of a sink that does not exist (yet). */
  static missing(sink: string): SinkHandle {
    const handle = new SinkHandle()
    handle.remove(sink)
    return handle
  }

  get runtime(): SinkRuntime | null {
    return this.#runtime
  }

  /** Why there is no runtime. */
  get error(): string | null {
    return this.#error
  }

  /** Whether the sink does not exist. */
  get isMissing(): boolean {
    return this.#isMissing
  }

  /** Whether the sink has a durable buffer. This is known even without a runtime. */
  get isDurable(): boolean {
    return this.#isDurable
  }

  /** Why it is paused, for all networks; null while it is not. */
  get paused(): string | null {
    return this.#paused
  }

  /** Completes at the next change. */
  get changed(): Effect.Effect<void> {
    return this.#changed.next
  }

  remove(sink: string): void {
    this.replace(null, `sink ${sink} does not exist`, false)
    this.#isMissing = true
  }

  replace(runtime: SinkRuntime | null, error: string | null, isDurable: boolean): void {
    this.#isMissing = false
    this.#isDurable = isDurable
    this.#runtime = runtime
    this.#error = error
    this.blocked = null
    this.#changed.notify()
  }

  /** Forgets what the last attempts showed. */
  clearTrouble(): void {
    this.blocked = null
    this.#runtime?.metrics.clearTrouble()
  }

  /** Pauses the sink, or resumes it if `reason` is null. */
  pause(reason: string | null): void {
    if (this.#paused === reason) return
    this.#paused = reason
    this.#changed.notify()
  }
}
