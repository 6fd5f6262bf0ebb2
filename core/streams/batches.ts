/* `Feed.batches`: the steps of follow.ts as transactions for a table. */
import { Effect, Stream } from "effect"
import type { Cursor } from "../model/cursor.ts"
import type { TypedMonitor } from "../plugin/typed-monitor.ts"
import type { Followed } from "./follow.ts"
import type { FeedEventFields } from "./event.ts"
import { checkRequest, type FeedReads, type StreamError, type StreamOptions } from "./request.ts"
import { unreadableOf } from "./typed-match.ts"

/** A match in a `FeedBatch`. With several monitors, comparing `monitor` narrows the type of `event`. */
export type BatchMatchOf<M> =
  M extends TypedMonitor<infer A, infer Id>
    ? Pick<FeedEventFields<A, Id>, "id" | "monitor" | "network" | "event" | "cursor" | "time">
    : M extends ReadonlyArray<infer One>
      ? BatchMatchOf<One>
      : never

/** What one transaction does to a table: it undoes, adds the matches, and saves the position. */
export interface FeedBatch<M> {
  /** The network that `undo` and `matches` are of. */
  readonly network: string
  /**
   * If it is not null, first delete your rows of this network whose cursor is after it. That covers reorgs, restores and
   * rebuilds. It can lie within a block, so compare `(primary, secondary)`.
   */
  readonly undo: Cursor | null
  /** The matches of whole blocks, in the chain's order. You hold none of them once you have undone. */
  readonly matches: ReadonlyArray<BatchMatchOf<M>>
  /**
   * The position that this batch follows, or null for the first of a Stream without one. If your table has another, a second
   * process writes to it. Roll back then, and open a new Stream from the table's position.
   */
  readonly previous: string | null
  /** Save it with the rows, and pass it as `after` at the next start. */
  readonly position: string
  /** Whether the table has all confirmed blocks of every network once it has this batch. It is false while history is read. */
  readonly live: boolean
}

export const batchesOf = <M extends TypedMonitor | ReadonlyArray<TypedMonitor>>(
  feed: FeedReads,
  monitors: M,
  options: StreamOptions,
): Stream.Stream<FeedBatch<M>, StreamError> =>
  Stream.unwrap(
    Effect.gen(function* () {
      const request = yield* checkRequest("batches", monitors, options)
      let previous = request.after

      const batchOf = Effect.fnUntraced(function* ({ network, undo, items, after, isLive, positionAt }: Followed) {
        for (const match of items) {
          const unreadable = unreadableOf(match, null)
          if (unreadable !== null) return yield* unreadable
        }
        const batch = { network, undo, matches: items, previous, position: positionAt(after), live: isLive }
        previous = batch.position
        return batch as FeedBatch<M>
      })

      // Only `Feed.stream` can go without lanes.
      const steps = (yield* feed.follow(request))!
      return Stream.mapEffect(steps, batchOf)
    }),
  )
