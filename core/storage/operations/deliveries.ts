import type { Cursor } from "../../model/cursor.ts"
import type { JsonObject } from "../../model/fields.ts"
import type { Read, Write } from "./effects.ts"
import type { Owner } from "../network-row.ts"

/** A delivery row as its worker sees it. */
export interface DeliveryRow {
  /** The row's key. It orders the deliveries of a sink across all networks. */
  readonly seq: number
  readonly network: string
  readonly sink: string
  readonly monitor: string
  readonly matchId: string
  readonly life: number
  readonly kind: "match" | "retracted"
  /** The match's cursor, or for an emission that of its newest member. Invalidating it invalidates the row. */
  readonly cursor: Cursor
  readonly state: "pending" | "offered"
  /** Rows of one sink with the same digest are delivered together. Set by an offer or by a gate's emission. */
  readonly digest: string | null
  readonly attempts: number
  /** Whether the checkpoint waits for this delivery. */
  readonly slot: boolean
  /** The match's stored payload; empty for a retraction, unless the match resolved an alert. */
  readonly payload: string
  /** The payload's event, if it is already parsed. */
  readonly event?: JsonObject
  /** The event's time in ms since 1970, if known. */
  readonly time?: number
}

/** The total number of failed attempts of an undelivered row. */
export interface Tried {
  readonly seq: number
  readonly attempts: number
}

/** Rows that are offered together. */
export interface Digest {
  readonly digest: string
  readonly seqs: ReadonlyArray<number>
}

/** How a delivery ended. `attempts` is the total. */
export interface Outcome {
  readonly seq: number
  readonly state: "delivered" | "dead"
  readonly attempts: number
  readonly reason: string | null
}

export interface SettleInput {
  readonly outcomes: ReadonlyArray<Outcome>
  readonly offered: ReadonlyArray<number>
  readonly digests?: ReadonlyArray<Digest>
  /** Attempt counts for the next run to continue from. */
  readonly tried?: ReadonlyArray<Tried>
}

export interface DeliveryOperations {
  /**
   * Stores outcomes and marks rows as offered, singly or in digests, in one transaction. An outcome for a settled row
   * is ignored. An offered row can move to another digest.
   */
  readonly settle: (owner: Owner, input: SettleInput) => Write<void>
  /** A network's undelivered rows for a sink, in `seq` order after `afterSeq`. */
  readonly owed: (
    network: string,
    sink: string,
    page: { readonly kind?: "match" | "retracted"; readonly afterSeq: number; readonly limit: number },
  ) => Read<ReadonlyArray<DeliveryRow>>
  /** The cursors of the undelivered rows that the checkpoint waits for, in order, with their row counts. */
  readonly openSlots: (network: string) => Read<ReadonlyArray<{ readonly cursor: Cursor; readonly rows: number }>>
  /** The sinks for which a network has undelivered rows. */
  readonly owedSinks: (network: string) => Read<ReadonlyArray<string>>
  /** When the network's oldest undelivered row for a sink was written, in ms. Null if there is none. */
  readonly oldestOwed: (network: string, sink: string) => Read<number | null>
  /** Counts up to `limit` undelivered rows after `afterSeq`, and returns the last `seq`. Reads only an index. */
  readonly countOwed: (
    network: string,
    sink: string,
    page: { readonly afterSeq: number; readonly limit: number },
  ) => Read<{ readonly rows: number; readonly lastSeq: number }>
  /** Counts what a deletion would drop: undelivered rows, dead letters and unfinished deliveries to actions. */
  readonly debts: (by: { readonly network?: string; readonly monitor?: string; readonly sink?: string }) => Read<{
    readonly owed: number
    readonly dead: number
    readonly actions: number
  }>
}
