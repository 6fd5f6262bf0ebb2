import type { Stream } from "effect"
import type { EventTerms, MatchState } from "../events.ts"
import type { Outcome } from "./deliveries.ts"
import type { Read, Write } from "./effects.ts"
import type { Owner } from "../network-row.ts"

/** A sink whose deliveries commit with the match, as events. No worker sends them. */
export interface Outbox {
  readonly sink: string
  /** Delivers up to `limit` rows that a process without an outbox left undelivered. Returns their number. */
  readonly deliverBacklog: (owner: Owner, limit: number) => Write<number>
  /** Like `Storage.replayed`, and writes the dead letter's event in the same transaction. */
  readonly replayed: (owner: Owner, outcome: Outcome) => Write<boolean>
}

export interface OutboxOperations {
  /** Set by the layer of a program that has actions. */
  readonly outbox?: Outbox
  /**
   * Turns up to `limit` undelivered rows of the outbox sink into events, and returns their number. Such rows are stored
   * while no program with actions runs.
   */
  readonly emitOwed: (owner: Owner, terms: EventTerms, limit: number) => Write<number>
  /** Emits after each commit of this process that wrote events of matches. */
  readonly newEvents: Stream.Stream<void>
  /** Null if the match has no event, or its events were pruned. */
  readonly matchState: (matchId: string) => Read<MatchState | null>
}
