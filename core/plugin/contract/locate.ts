import type { Effect } from "effect"
import type { JsonObject } from "../../model/fields.ts"
import type { SourceError } from "./error.ts"

/** What `explain` is asked about. */
export type Subject = { readonly transaction: string } | { readonly block: number }

interface Known {
  /** Whether an event belongs to the subject, by its JSON. It may be the event of a retracted match. */
  readonly includes: (event: JsonObject) => boolean
}

/** A transaction or block that is on the canonical chain. */
export interface CanonicalSubject extends Known {
  readonly _tag: "Found"
  readonly primary: number
  readonly hash: string
  /**
   * Sentences that say what the transaction or block holds, the nearest miss of the selector first. It is run only if
   * nothing was selected. Pass text from the chain through `harmless`.
   */
  readonly contents: Effect.Effect<ReadonlyArray<string>, SourceError>
}

/** A transaction that is unknown, pending or orphaned. */
export interface Absent extends Known {
  readonly _tag: "Absent"
  /** A sentence that says whether the transaction is unknown, pending or orphaned. */
  readonly reason: string
}

/** A text that cannot name a transaction. */
export interface Malformed {
  readonly _tag: "Malformed"
  readonly expected: string
}

/**
 * The result of a source's `locate`: where a transaction is on the chain, or why it was not found. `_tag` says which.
 */
export type Located = CanonicalSubject | Absent | Malformed
