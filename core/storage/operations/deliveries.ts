import type { Cursor } from "../../model/cursor.ts"
import type { JsonObject } from "../../model/fields.ts"
import type { Read, Write } from "./effects.ts"
import type { Owner } from "./networks.ts"

/** A delivery row as its worker sees it. */
export interface DeliveryRow {
  /** Order in its sink, over all networks; also the row's key. */
  readonly seq: number
  readonly network: string
  readonly sink: string
  readonly monitor: string
  readonly matchId: string
  readonly life: number
  readonly kind: "match" | "retracted"
  /** Of the match; of a gate's emission, that of its newest member: what invalidates this one invalidates the row. */
  readonly cursor: Cursor
  readonly state: "pending" | "offered"
  /** Rows of one sink with the same digest are delivered together: offered so, or emitted so by a gate. */
  readonly digest: string | null
  readonly attempts: number
  /** Whether its cursor's slot of the checkpoint waits for it. */
  readonly slot: boolean
  /** The match's stored payload; empty for a retraction, which is sent without it. */
  readonly payload: string
  /** The payload's event, if it is at hand. */
  readonly event?: JsonObject
  /** The event's time in ms since 1970, if it has one and it is at hand. */
  readonly time?: number
}

/** Failed attempts at a row that is still owed, all of them counted. */
export interface Tried {
  readonly seq: number
  readonly attempts: number
}

/** Rows that are offered together. */
export interface Digest {
  readonly digest: string
  readonly seqs: ReadonlyArray<number>
}

/** How a delivery ended. `attempts` counts all of them. */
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
  /** Attempts that the next run counts on from. */
  readonly tried?: ReadonlyArray<Tried>
}

export interface DeliveryOperations {
  /**
   * Writes outcomes and marks rows offered, alone or as digests, in one transaction. An outcome of a row that is not owed
   * changes nothing. A row that is offered already goes over to another digest.
   */
  readonly settle: (owner: Owner, input: SettleInput) => Write<void>
  /** Owed rows of a network's sink, of one kind or both, in `seq` order behind `afterSeq`. */
  readonly owed: (
    network: string,
    sink: string,
    page: { readonly kind?: "match" | "retracted"; readonly afterSeq: number; readonly limit: number },
  ) => Read<ReadonlyArray<DeliveryRow>>
  /** The cursors of owed rows that hold a slot, with how many rows each, in cursor order. */
  readonly openSlots: (network: string) => Read<ReadonlyArray<{ readonly cursor: Cursor; readonly rows: number }>>
  /** Sinks that a network owes rows to. */
  readonly owedSinks: (network: string) => Read<ReadonlyArray<string>>
  /** When the oldest row that a network owes a sink was written, in ms; null when it owes none. */
  readonly oldestOwed: (network: string, sink: string) => Read<number | null>
  /** How many of the next rows in `seq` order are owed, up to `limit`, and the last of them: read from an index alone. */
  readonly countOwed: (
    network: string,
    sink: string,
    page: { readonly afterSeq: number; readonly limit: number },
  ) => Read<{ readonly rows: number; readonly lastSeq: number }>
  /** Owed and dead rows, and deliveries to actions that are not over, that a deletion would take away. */
  readonly debts: (by: { readonly network?: string; readonly monitor?: string; readonly sink?: string }) => Read<{
    readonly owed: number
    readonly dead: number
    readonly actions: number
  }>
}
