/* The items of `Feed.stream`. */
import type { Cursor } from "../model/cursor.ts"
import type { Match } from "../model/sink-event.ts"
import type { TypedMonitor } from "../plugin/typed-monitor.ts"

export interface FeedEventFields<Event, Id extends string> extends Match<Event> {
  /** The id of the monitor. In a Stream of several monitors, comparing it narrows the type of `event`. */
  readonly monitor: Id
  /** Save it with what you did for this item, and pass it as `after` to continue behind the item. */
  readonly position: string
  /** Starts at 1, and rises each time that a retracted match becomes canonical again. */
  readonly life: number
  /**
   * The match's place in its network; on a chain, `primary` is the block. After a restore, compare it with the resets
   * of `StalePosition`. Matches that passed a `threshold` gate together all have the cursor of the last one.
   */
  readonly cursor: Cursor
  /** The event's time in ms since 1970, or null if its source has no times. */
  readonly time: number | null
  /**
   * Whether the match was found after later blocks had been read, as by a backfill or a recheck. Such a match is out of
   * the chain's order, so order by `cursor` where that matters.
   */
  readonly late: boolean
}

/**
 * An item of `Feed.stream`: a match as a function sink gets it, or the retraction of a match. A retraction has the
 * fields of the match that it undoes, so its `id` and `match_id` are the same.
 */
export type FeedEvent<Event = Match["event"], Id extends string = string> =
  | ({ readonly type: "match" } & FeedEventFields<Event, Id>)
  | ({ readonly type: "retracted"; readonly match_id: string } & FeedEventFields<Event, Id>)

/** An item of `Feed.stream` for a typed monitor, or for a list of them. That gives a union, which `monitor` narrows. */
export type FeedEventOf<M> =
  M extends TypedMonitor<infer A, infer Id>
    ? FeedEvent<A, Id>
    : M extends ReadonlyArray<infer One>
      ? FeedEventOf<One>
      : never
