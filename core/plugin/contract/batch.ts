/* What a source emits. */
import type { SkipCode } from "../../model/causes.ts"
import type { BlockTime } from "../../model/block-time.ts"
import type { Cursor } from "../../model/cursor.ts"
import type { Fields, JsonObject } from "../../model/fields.ts"

/** The hash of one primary (on EVM: a block hash). A source uses it to detect a reorg when it resumes. */
export interface Anchor {
  readonly primary: number
  readonly hash: string
}

/** Identifies a record: a value in the set of values under a key. */
export interface RecordId {
  /** The name of the set, in up to 200 characters. */
  readonly key: string
  /** The value, in up to 1,000 characters. */
  readonly value: string
}

/**
 * A fact that a source needs again after a restart. Each key and value pair is stored once; recording it again moves it
 * to the new cursor. A rollback deletes the records after its cursor.
 */
export interface SourceRecord extends RecordId {
  readonly cursor: Cursor
}

/**
 * @internal The key of a record after which a source will compare its batches with the chain again. The journal reaches
 * back to it, because a pruned match would look new.
 */
export const UNAUDITED_KEY = "blockwatcher:unaudited"

/**
 * @internal The key of a record by which a source says that its stream was recreated. The network's matches then belong to
 * a stream that is gone, so a monitor that moves to another network does not repeat them.
 */
export const RECREATED_KEY = "blockwatcher:recreated"

/** One thing that happened, seen through one selector shape. */
export interface SourceEvent {
  /** The event's position, which must be the same whenever it is read. */
  readonly cursor: Cursor
  /** Distinguishes events with the same cursor and shape; 0 if there is only one. */
  readonly index: number
  /** The ids of the interests that select it, all with the same shape. Share the array between events if you can. */
  readonly interests: ReadonlyArray<string>
  /** Event time in whole ms since 1970, or null if the source has none. */
  readonly time: number | null
  /** Marks a sample, if that depends on the config and so `describe` cannot set `samples`. */
  readonly sample?: boolean
  /**
   * Returns the decoded fields, in the shape of the interests. It may decode lazily: it is called only a few times, and
   * only if the event may match. If it throws, or a value does not fit its kind, the event is skipped. Each monitor in
   * `interests` then has a fault until a recheck has read the event, so list only those that it may concern.
   */
  readonly fields: () => Fields
}

/**
 * Everything after the previous batch's `upTo`, up to and including this `upTo`.
 * - `events` are in cursor order.
 * - `interests` is the version of the interests that the batch was fetched for.
 * - `resume` lists the anchors to store with it.
 * - `records` (none after `upTo`) are stored and those in `forget` are deleted. A record in both is kept.
 *
 * Keep each list to a few thousand entries.
 */
export interface SourceBatch {
  readonly events: ReadonlyArray<SourceEvent>
  /** The events that were dropped because `mayMatch` is false, in order. They only count in their monitors' activity. */
  readonly ruledOut?: ReadonlyArray<SourceEvent>
  /** The last cursor that the batch covers. A batch without events still advances the checkpoint. */
  readonly upTo: Cursor
  /** For plugins with `blockTimes`: the primaries whose time is already known, in order. The last is that of `upTo`. */
  readonly times?: ReadonlyArray<BlockTime>
  /** The anchors to store. Empty if the stream cannot fork. */
  readonly resume: ReadonlyArray<Anchor>
  /**
   * The hash of a primary that has events but no anchor in `resume`. A large batch is stored in parts, and each needs the
   * anchor of its last primary, because a restart may resume there.
   */
  readonly hashOf?: (primary: number) => string | undefined
  readonly interests: number
  readonly records?: ReadonlyArray<SourceRecord>
  readonly forget?: ReadonlyArray<RecordId>
  /**
   * The ids of interests in this version that the batch does not cover yet, each with what the source must find out
   * first. An interest takes effect with the first batch that no longer lists it. Until then, that text is its
   * monitor's `error`.
   */
  readonly pending?: ReadonlyMap<string, string>
  /**
   * The primary with which an interest stops being pending, if that is inside this batch. The interest takes effect
   * there, as it would with smaller batches.
   */
  readonly begins?: ReadonlyMap<string, number>
  /**
   * Required for lists with `isSearched`: those with a value whose search has not ended, each with its progress. A
   * search has ended once `scan` finds the value's events with the records of this batch and the earlier ones. Send an
   * empty map when all have ended, because a batch without this member changes nothing.
   */
  readonly searching?: ReadonlyMap<string, string>
  /** Whether the selectors decode their events. What is left out stays as it was. */
  readonly decoding?: ReadonlyArray<Decoding>
  /** How many events were meant for an interest, but are not in `events` because they cannot be decoded. */
  readonly undecodable?: number
  /** What the batch leaves out for good. Report each primary once, with the batch that passes it. */
  readonly skipped?: ReadonlyArray<Skipped>
  /**
   * The primaries of this batch that are left unread for all interests, to go on at the head. `time` is that of the last.
   *
   * @internal
   */
  readonly gap?: { readonly from: number; readonly to: number; readonly time: number | null }
  /** The interests with deferred events that are still to come, or whose record this batch forgets. */
  readonly deferred?: ReadonlyArray<DeferredEvents>
  /** For a scan: by interest, why its events up to here may lack matches. A backtest shows the last one among its problems. */
  readonly caveats?: ReadonlyMap<string, string>
  /**
   * By interest that has gone: the first primary of its deferred events, which are now given up. If its monitor is only
   * suspended, the recheck starts there.
   */
  readonly abandoned?: ReadonlyMap<string, number>
}

/** Primaries whose events an interest misses, because they cannot be read. Counted, and shown as the monitor's `error`. */
export interface Skipped {
  readonly interest: string
  /** The first and the last of the skipped primaries. */
  readonly from: number
  readonly to: number
  /** How many of the primaries `from` to `to` were skipped. */
  readonly count: number
  /**
   * Why the primaries were skipped, and what to do. Reports with the same text are added up, so name no primary in it.
   */
  readonly reason: string
  /**
   * The kind of fault that the skip causes. By default, that depends on whether the monitor takes samples.
   *
   * @internal
   */
  readonly code?: SkipCode
  /**
   * The chain's time in ms at the end of the skipped primaries. It is set only if the interest got nothing at all from
   * them. No `absence` gate counts the time before it.
   *
   * @internal
   */
  readonly time?: number
}

/**
 * How far the deferred events of an interest have come. Its reminders wait for them, and are then made in the primaries
 * `from` to just before `next`.
 */
export interface DeferredEvents {
  readonly interest: string
  /** The primary of its oldest deferral that this batch forgets; for a late batch, of the deferral before. Otherwise `next`. */
  readonly from: number
  /** The primary of its oldest deferral that was not emitted before this batch; null if there is none. */
  readonly next: number | null
  /** Makes the clock of an `absence` gate wait too. Set it only if no event of the interest overtakes a deferred one. */
  readonly holdsClock?: boolean
}

/** Whether a part of a selector decodes the events that are meant for it. */
export interface Decoding {
  readonly interest: string
  /** The part of the selector, such as the signature of an event. */
  readonly subject: string
  /** Why an event did not decode, shown as the monitor's `error`; null if one did. After that, it is only a `warning`. */
  readonly problem: string | null
  /**
   * @internal The text to show instead of `problem` if that advises an edit and a watch derives the monitor, which
   * nobody can edit.
   */
  readonly ifDerived?: string | undefined
  /** @internal A warning is not stored, and leaves a stored error as it is. */
  readonly level?: "error" | "warning"
}

/**
 * Events and records found at or before the last emitted cursor; anything after it is ignored. `resume` must hold the
 * hash of each one's primary. An item is accepted only if that hash equals the stored anchor, or is stored with it.
 * `records` are committed with the first events, so a restart never finds the events without them.
 */
export interface LateBatch {
  readonly events: ReadonlyArray<SourceEvent>
  /**
   * Recognises an event by its JSON, for sources where a second read may change its cursor and so its id. Set it only
   * if `events` are all events of their primaries. The result must not depend on the event's position. Each stored
   * match keeps one event with its fingerprint from being delivered, so a second, identical event still is.
   */
  readonly fingerprint?: (event: JsonObject) => string
  readonly resume: ReadonlyArray<Anchor>
  readonly interests: number
  readonly records?: ReadonlyArray<SourceRecord>
  /**
   * For events that were held back: the reason with which they count as skipped if they are ignored because their
   * monitor has changed. With `fingerprint`, only those count that an edited monitor matches and has not stored.
   */
  readonly reasonIfIgnored?: string
  /**
   * For events that were held back: how far the interest's deferred events have come. The events must be of the primary
   * `next`, and may be none.
   */
  readonly deferral?: DeferredEvents
  /**
   * With `deferral`: the selector for which the events were read. If their monitor has it, the monitor judges them as it is
   * defined now, even if it was edited after their primary. One with the gate `absence` does not.
   */
  readonly selector?: unknown
  /**
   * @internal With `selector`: is called if the monitor has another selector by the time that the batch is matched. The batch
   * then has no effect, and the source must read it again. `late` returns only after that was decided.
   */
  readonly onOutdated?: () => void
  /**
   * @internal The record of this batch's `deferral`. The checkpoint then waits for the deliveries of these events
   * instead.
   */
  readonly finished?: RecordId
  /** @internal Set by the runtime if it has checked the events that are older than their monitor's definition. */
  readonly isBackdated?: boolean
  /** @internal Set by the runtime if the source tells no hashes for these events, so that `resume` cannot hold them. */
  readonly needsNoHash?: boolean
  /** @internal Set by the runtime for the batch of a recheck, which learns of the events that still do not decode. */
  readonly ofRecheck?: { readonly onUndecodable: (ranges: ReadonlyArray<Skipped>) => void }
}
