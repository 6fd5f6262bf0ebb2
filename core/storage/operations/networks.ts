import type { Effect } from "effect"
import type { Cursor } from "../../model/cursor.ts"
import type { Anchor, RecordId, SourceRecord } from "../../plugin/source.ts"
import type { Held, StorageError } from "../error.ts"
import type { History, Lease, NetworkProgress, Owner } from "../network-row.ts"
import type { Read, Write } from "./effects.ts"

/** A new start, if any, and the records that say where it comes from. */
export interface StartChange {
  readonly moveTo: Cursor | null
  readonly records: ReadonlyArray<SourceRecord>
  readonly forget: ReadonlyArray<RecordId>
}

export interface PruneInput {
  /** In primaries. */
  readonly journalDepth: number
  /** Extends the journal back to this primary. */
  readonly keepFrom?: number
  /** How long the events of matches are kept after their deliveries to actions finish, in ms. */
  readonly actionRetention: number
  /** In feed items. */
  readonly feedRetention: number
  /** The most rows that one call may touch. */
  readonly limit: number
}

export interface NetworkOperations {
  /**
   * Takes over the network with the next epoch and a new lease. The old lease must be expired or released, belong to
   * the same holder, or belong to a process that has exited. Creates the network's row if it is missing.
   */
  readonly claim: (network: string, lease: Lease) => Effect.Effect<Owner, StorageError | Held>
  /** Extends the lease to `ms` from now. */
  readonly renew: (owner: Owner, ms: number) => Write<void>
  /** Releases the lease, so that another process can claim the network at once. */
  readonly release: (owner: Owner) => Write<void>
  readonly pipeline: (network: string) => Read<NetworkProgress | null>
  /** Stores the resolved start as the first `minted` and checkpoint, unless there is one. */
  readonly begin: (owner: Owner, start: Cursor) => Write<void>
  /** Moves start, `minted` and checkpoint. Changes nothing if a network that has advanced would have to move. */
  readonly changeStart: (owner: Owner, change: StartChange) => Write<void>
  /** Is queued with the writes, so that it sees the result of any pruning in progress. */
  readonly history: (owner: Owner, journalDepth: number) => Write<History>
  /** Moves the checkpoint forward; at most to `minted`, never back. */
  readonly checkpoint: (owner: Owner, cursor: Cursor) => Write<void>
  /** Pauses or resumes the network. The state survives restarts. */
  readonly pause: (owner: Owner, paused: boolean) => Write<void>
  /** Recorded hashes at or before a primary, newest first. */
  readonly anchors: (network: string, atOrBefore: number, limit: number) => Read<ReadonlyArray<Anchor>>
  /** A page of a network's source records, ordered by key and value. */
  readonly records: (
    network: string,
    page: { readonly after: RecordId | null; readonly limit: number },
  ) => Read<ReadonlyArray<SourceRecord>>
  /** Removes expired rows in a bounded transaction. Returns false when nothing was left to remove. */
  readonly prune: (owner: Owner, input: PruneInput) => Write<boolean>
}
