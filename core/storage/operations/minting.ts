import type { Cursor } from "../../model/cursor.ts"
import type { JsonObject } from "../../model/fields.ts"
import type { Gate } from "../../model/policy.ts"
import type { Anchor, RecordId, SourceRecord } from "../../plugin/source.ts"
import type { EventTerms } from "../events.ts"
import type { DeliveryRow } from "./deliveries.ts"
import type { Read, Write } from "./effects.ts"
import type { Owner } from "./networks.ts"

/** A match to be minted, with the sinks that shall have a delivery row of it. */
export interface NewMatch {
  readonly id: string
  readonly monitor: string
  /** The monitor's `matchRevision`. */
  readonly revision: string
  readonly cursor: Cursor
  readonly time: number | null
  /** As `encodePayload` made it. */
  readonly payload: string
  /** What the payload says, as it was rendered: handed on to the rows so that it need not be parsed again. */
  readonly event?: JsonObject
  readonly sinks: ReadonlyArray<string>
  /**
   * Set when the predicate failed on this event: the rows are minted dead with this reason and the match is not shown
   * in the feed.
   */
  readonly failure?: string
  /** Set when it is a hit of a gated monitor: the gate decides in the same transaction what of it becomes a match. */
  readonly gate?: { readonly gate: Gate; readonly key: string }
}

export interface MintInput extends Partial<EventTerms> {
  /** The end of the batch. */
  readonly upTo: Cursor
  /** The new checkpoint, when the batch leaves nothing open before it; at most `upTo`. */
  readonly checkpoint: Cursor | null
  readonly anchors: ReadonlyArray<Anchor>
  /** In cursor order. */
  readonly matches: ReadonlyArray<NewMatch>
  /** How many rows a sink's idle worker takes at once: so many of its first rows are minted `offered`. */
  readonly offer: ReadonlyMap<string, number>
  /** Sinks with a durable buffer: their rows hold no slot. */
  readonly durable: ReadonlySet<string>
  /** Monitors whose present revision saw its first batch, with their `effectiveFrom`. */
  readonly effective: ReadonlyArray<{ readonly monitor: string; readonly matchRevision: string; readonly from: Cursor }>
  /** What the source keeps from now on; one of a key and value that is kept already moves to its cursor. */
  readonly records?: ReadonlyArray<SourceRecord>
  /** What the source keeps no longer, unless `records` holds it. */
  readonly forget?: ReadonlyArray<RecordId>
}

export interface LateMintInput extends Partial<EventTerms> {
  /** Anchors that came with the find; a height that has none recorded gets this one. */
  readonly anchors: ReadonlyArray<Anchor>
  readonly matches: ReadonlyArray<NewMatch & { readonly hash: string }>
  /** What the source keeps from now on, as far as its hash is the recorded one. */
  readonly records?: ReadonlyArray<SourceRecord & { readonly hash: string }>
}

export interface Minted {
  /** The delivery rows that were written and are owed, in `seq` order. */
  readonly rows: ReadonlyArray<DeliveryRow>
  /** Feed items that were written: position after the group, and how many. */
  readonly feedPosition: number
  readonly shown: number
}

export interface MintOperations {
  /**
   * Mints a batch in one transaction. A match whose newest life has not ended is left out; one whose newest life has
   * ended opens the next; one that has no row where a journal gap may have left none opens life 1 + the number of
   * invalidations. Feed positions are taken for all shown matches at once.
   * Hits of gated monitors are recorded and folded here (semantics, 'Gates'); one that is recorded already is ignored.
   * Those of another revision than their monitor has now are folded among themselves and not recorded.
   * Rows of the sink `actions` are stored as delivered where `actions` is given, each with the event of its match and a
   * delivery to each action that is subscribed to its monitor.
   * What a gate emits is minted with them: rows without a slot; several members share an `emission`, which is also the
   * `digest` of their rows, and each sink has them one behind another.
   */
  readonly mint: (owner: Owner, input: MintInput) => Write<Minted>
  /** Mints late finds: no slot, no move of `minted`; what has another hash than the recorded one is left out. */
  readonly mintLate: (owner: Owner, input: LateMintInput) => Write<Minted>
  /** The payloads of the matches and gate hits of these primaries, without retracted ones. One may come twice. */
  readonly payloads: (network: string, from: number, to: number) => Read<ReadonlyArray<string>>
}
