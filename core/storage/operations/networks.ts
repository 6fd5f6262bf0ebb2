import type { Effect } from "effect"
import type { Cursor } from "../../model/cursor.ts"
import type { Anchor, RecordId, SourceRecord } from "../../plugin/source.ts"
import type { Held, StorageError } from "../error.ts"
import type { Read, Write } from "./effects.ts"

/** How a process holds a network. */
export interface Lease {
  /** Names this runtime, apart from any other that ever used the database. */
  readonly holder: string
  /** How long it may go on without renewing it, in ms. */
  readonly ms: number
  /** Whether the process of another holder is known to have ended, so that its lease need not be waited for. */
  readonly isGone: (holder: string) => boolean
}

/** A claim on a network's pipeline; each hot write carries it and is refused when its epoch is no longer the newest. */
export interface Owner {
  readonly network: string
  readonly epoch: number
}

export interface Pipeline {
  readonly network: string
  /** The end of what was matched and stands in rows; null before the start was resolved. */
  readonly minted: Cursor | null
  /** Everything at or before it is finished. Never behind `minted`. */
  readonly checkpoint: Cursor | null
  /** When the checkpoint was written, in ms. */
  readonly checkpointAt: number
  readonly feedPosition: number
  /** The resolved start: nothing is read again from before it. */
  readonly start: Cursor | null
  /** Whether an operator lets it rest. */
  readonly paused: boolean
}

/** How much of a network's past is stored. */
export interface History {
  /** Whether it has never advanced from its start. */
  readonly isUnread: boolean
  /** No match, delivery or gate hit was pruned from this primary on. */
  readonly journalFrom: number
}

/** A new start, if any, and the records that say where it comes from. */
export interface StartChange {
  readonly moveTo: Cursor | null
  readonly records: ReadonlyArray<SourceRecord>
  readonly forget: ReadonlyArray<RecordId>
}

export interface PruneInput {
  /** In primaries. */
  readonly journalDepth: number
  /** How long events of matches are kept when their deliveries to actions are over, in ms. */
  readonly actionRetention: number
  /** In feed items. */
  readonly feedRetention: number
  /** The most rows that one call may touch. */
  readonly limit: number
}

export interface NetworkOperations {
  /**
   * Takes the network over: the next epoch, and a lease from now on. Only where the lease ran out or was given back,
   * is this holder's own, or its holder is gone. Makes the pipeline row if there is none.
   */
  readonly claim: (network: string, lease: Lease) => Effect.Effect<Owner, StorageError | Held>
  /** The lease begins anew, `ms` from now on. */
  readonly renew: (owner: Owner, ms: number) => Write<void>
  /** Gives the lease back: another process may claim at once. */
  readonly release: (owner: Owner) => Write<void>
  readonly pipeline: (network: string) => Read<Pipeline | null>
  /** Stores the resolved start as the first `minted` and checkpoint, unless there is one. */
  readonly begin: (owner: Owner, start: Cursor) => Write<void>
  /** Moves start, `minted` and checkpoint. Changes nothing if a network that has advanced would have to move. */
  readonly changeStart: (owner: Owner, change: StartChange) => Write<void>
  /** Takes its turn among the writes, so that it sees a pruning that was under way. */
  readonly history: (owner: Owner, journalDepth: number) => Write<History>
  /** Moves the checkpoint forward; at most to `minted`, never back. */
  readonly checkpoint: (owner: Owner, cursor: Cursor) => Write<void>
  /** Lets the network rest, or go on, also over restarts. */
  readonly pause: (owner: Owner, paused: boolean) => Write<void>
  /** Recorded hashes at or before a primary, newest first. */
  readonly anchors: (network: string, atOrBefore: number, limit: number) => Read<ReadonlyArray<Anchor>>
  /** What a network's source keeps, in the order of key and value, behind one of them. */
  readonly records: (
    network: string,
    page: { readonly after: RecordId | null; readonly limit: number },
  ) => Read<ReadonlyArray<SourceRecord>>
  /** Removes what no one needs any more, in a bounded transaction; false when nothing was left to remove. */
  readonly prune: (owner: Owner, input: PruneInput) => Write<boolean>
}
