import type { DeadLetterCount, DeadLetterRow, LetterFilter } from "../dead-letter.ts"
import type { DeadRetraction } from "../dead-retraction.ts"
import type { EventTerms } from "../events.ts"
import type { DeliveryRow, Outcome } from "./deliveries.ts"
import type { Read, Write } from "./effects.ts"
import type { Owner } from "./networks.ts"

export interface DeadLetterOperations {
  /** In the order of dying, behind a place in it. */
  readonly deadLetters: (
    filter: LetterFilter,
    page: { readonly after: number; readonly limit: number },
  ) => Read<ReadonlyArray<DeadLetterRow>>
  /** As cheap with a million letters as with one. */
  readonly deadLetterCount: (filter: LetterFilter) => Read<number>
  /** How many of the next ones there are, up to `limit`, and the place of the last of them: read from an index alone. */
  readonly deadLettersBetween: (
    filter: LetterFilter,
    page: { readonly after: number; readonly upTo: number; readonly limit: number },
  ) => Read<{ readonly letters: number; readonly last: number }>
  /** How many there are of each sink and monitor that has any; as cheap with a million letters as with one. */
  readonly deadLetterCounts: (network: string) => Read<ReadonlyArray<DeadLetterCount>>
  readonly deadLetter: (network: string, seq: number) => Read<DeadLetterRow | null>
  /** The retractions among the dead letters of a sink, oldest first, after a place in that order. */
  readonly deadRetractions: (
    network: string,
    sink: string,
    page: { readonly after: number; readonly limit: number },
  ) => Read<ReadonlyArray<DeadRetraction>>
  /** Whether the retraction of another life of a letter's match is still owed to its sink. */
  readonly isRetractionOwed: (letter: Pick<DeadLetterRow, "network" | "sink" | "matchId" | "cursor">) => Read<boolean>
  /**
   * How the replay of a dead letter ended: one that was delivered is a letter no more, one that failed keeps its place and
   * its time, with the new attempts and reason. What is no letter any more stays as it is, and the answer is false. Until
   * it ended, a letter that is replayed is a letter like any other. With `terms`, one of the sink `actions` whose match
   * stands becomes an event in the same transaction.
   */
  readonly replayed: (owner: Owner, outcome: Outcome, terms?: EventTerms) => Write<boolean>
  /** Gives dead letters up; how many there were. Their matches can still be retracted. */
  readonly discard: (owner: Owner, seqs: ReadonlyArray<number>) => Write<number>
  /**
   * Up to `limit` retractions that died at a sink are owed again, in the order of dying; answers their rows. Left out are
   * those of a match that stands in a later life: the receiver would take the wrong one back.
   */
  readonly offerRetractions: (owner: Owner, sink: string, limit: number) => Write<ReadonlyArray<DeliveryRow>>
}
