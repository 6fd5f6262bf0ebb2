import type { DeadLetterCount, DeadLetterKey, DeadLetterRow, LetterFilter } from "../dead-letter.ts"
import type { DeadRetraction } from "../dead-retraction.ts"
import type { EventTerms } from "../events.ts"
import type { DeliveryRow, Outcome } from "./deliveries.ts"
import type { Read, Write } from "./effects.ts"
import type { Owner } from "./networks.ts"

export interface DeadLetterOperations {
  /** A page of dead letters, ordered by `died`. */
  readonly deadLetters: (
    filter: LetterFilter,
    page: { readonly after: number; readonly limit: number },
  ) => Read<ReadonlyArray<DeadLetterRow>>
  /** The same page without reading the matches. */
  readonly deadLetterKeys: (
    filter: LetterFilter,
    page: { readonly after: number; readonly limit: number },
  ) => Read<ReadonlyArray<DeadLetterKey>>
  /** The cost does not grow with the number of dead letters. */
  readonly deadLetterCount: (filter: LetterFilter) => Read<number>
  /** Counts up to `limit` dead letters in a range of `died`, and returns the last value. Reads only an index. */
  readonly deadLettersBetween: (
    filter: LetterFilter,
    page: { readonly after: number; readonly upTo: number; readonly limit: number },
  ) => Read<{ readonly letters: number; readonly last: number }>
  /** The non-zero counts per sink and monitor. The cost does not grow with the number of dead letters. */
  readonly deadLetterCounts: (network: string) => Read<ReadonlyArray<DeadLetterCount>>
  readonly deadLetter: (network: string, seq: number) => Read<DeadLetterRow | null>
  /** A page of a sink's dead retractions, ordered by `died`. */
  readonly deadRetractions: (
    network: string,
    sink: string,
    page: { readonly after: number; readonly limit: number },
  ) => Read<ReadonlyArray<DeadRetraction>>
  /** Whether the sink has an undelivered retraction for another life of the dead letter's match. */
  readonly isRetractionOwed: (letter: Pick<DeadLetterRow, "network" | "sink" | "matchId" | "cursor">) => Read<boolean>
  /**
   * Stores the outcome of a replay. Until then, the row remains a dead letter. After a failure it keeps its order and
   * time, and gets the new attempts and reason. Returns false and changes nothing if the row is no longer a dead
   * letter. With `terms`, a canonical match for the outbox sink becomes an event in the same transaction.
   */
  readonly replayed: (owner: Owner, outcome: Outcome, terms?: EventTerms) => Write<boolean>
  /** Discards dead letters and returns their number. Their matches can still be retracted. */
  readonly discard: (owner: Owner, seqs: ReadonlyArray<number>) => Write<number>
  /**
   * Requeues up to `limit` dead retractions of a sink, oldest first, and returns their rows. Skips matches that are
   * canonical in a later life, because the receiver would retract that life.
   */
  readonly offerRetractions: (owner: Owner, sink: string, limit: number) => Write<ReadonlyArray<DeliveryRow>>
}
