import { because, type Condition } from "../../model/condition.ts"
import type { Cursor } from "../../model/cursor.ts"
import type { OldestUnconfirmed } from "../../storage/storage.ts"
import { SinkNotes } from "./sink-notes.ts"
import { WaitingEvents } from "./waiting-events.ts"

/** A wait for a sink that accepts no more rows. Times are in ms. */
export interface SinkWait {
  /**
   * When the wait began. It is not a getter, because V8 allocates those in the old generation, where one would keep its
   * rows until a full collection.
   */
  readonly since: () => number
  /** Describes what delays the sink. */
  readonly reason: (now: number) => string
}

/** Only waits of this length are reported. A sink that is merely slower than its network causes many short ones. */
const LONG_MS = 5_000

/**
 * The live status of a network's source, database and sinks, read by views and health checks. Each reason is a message
 * for the operator, or null if nothing is wrong.
 */
export class NetworkStatus {
  /** The newest cursor that the source has seen; null while the source is stopped. */
  head: Cursor | null = null
  /** When it was seen, in ms. */
  headAt = 0
  /** The newest confirmed primary that the source had polled when it emitted its last batch; null if it tells no polls. */
  confirmedHead: number | null = null
  /** Whether the source's current run has reported a head or a batch. */
  reading = false
  source: string | null = null
  /** The message that the head stands still, as the source's polls show. */
  standstill: string | null = null
  storage: string | null = null
  /** The database operations that have failed and are being retried. */
  readonly failingOperations = new Set<object>()
  /** Sinks whose worker has rows and cannot deliver them, with the reason. */
  readonly sinks = new Map<string, string>()
  /** Sinks that the network waits for at this moment. */
  readonly waits = new Map<string, SinkWait>()
  /** Sinks that do not accept a reset, with the reason. */
  readonly refusedResets = new Map<string, string>()
  readonly sinkNotes = new SinkNotes()
  /** The events that the source has deferred. It is empty while another process runs the network. */
  waitingEvents = new WaitingEvents()

  /** The oldest unconfirmed delivery of each sink and action, as the pipeline last read it. */
  unconfirmed: ReadonlyArray<OldestUnconfirmed> = []

  /** Clears what the previous pipeline reported. */
  reset(): void {
    this.reading = false
    this.source = null
    this.sinks.clear()
    this.waits.clear()
  }

  /** How long the network has been waiting for a sink. Short waits count as 0. */
  waitMs(now: number): number {
    const longest = Math.max(0, ...[...this.waits.values()].map(({ since }) => now - since()))
    return longest < LONG_MS ? 0 : longest
  }

  /** What keeps the network from working, the most important first. That is the database, since everything needs it. */
  conditions(now: number): ReadonlyArray<Condition> {
    const seen = this.head === null ? 0 : now - this.headAt
    const stale = seen < LONG_MS ? "" : `; the head was seen ${secondsOf(seen)} s ago`
    const longWaits = [...this.waits].flatMap(([sink, { since, reason }]) =>
      now - since() < LONG_MS ? [] : [[sink, reason(now) + stale] as const],
    )
    const errors = [this.source, this.standstill].filter((text) => text !== null)
    return [
      ...because("storage_error", this.storage),
      ...[...this.sinks, ...longWaits].map(([sink, detail]): Condition => ({ code: "network_held", sink, detail })),
      ...Array.from(this.refusedResets, ([sink, detail]): Condition => ({ code: "reset_refused", sink, detail })),
      ...because("network_error", errors.length === 0 ? null : errors.join("; ")),
    ]
  }
}

/** A duration in ms as whole seconds. */
export const secondsOf = (ms: number): number => Math.floor(ms / 1_000)
