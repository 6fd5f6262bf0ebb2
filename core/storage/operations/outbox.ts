import type { Stream } from "effect"
import type { EventTerms, MatchState } from "../events.ts"
import type { Outcome } from "./deliveries.ts"
import type { Read, Write } from "./effects.ts"
import type { Owner } from "./networks.ts"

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
   * Makes events of rows that are owed to the sink `actions`: they were stored while no program with actions ran. Up to
   * `limit`; answers how many there were.
   */
  readonly emitOwed: (owner: Owner, terms: EventTerms, limit: number) => Write<number>
  /** Tells after commits of this process that wrote events of matches. */
  readonly newEvents: Stream.Stream<void>
  /** The state of a match that an event was made of; null if there is none, or none any more. */
  readonly matchState: (matchId: string) => Read<MatchState | null>
}
