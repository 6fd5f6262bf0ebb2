/*
 * `Feed.stream`: the matches of typed monitors and their retractions, as a Stream that fails instead of leaving a gap.
 *
 * Where it can, it takes its items from the lanes of follow.ts, which read from the node what the feed lacks. Otherwise it is a
 * subscription of `feed.open` with three additions. It fails if a monitor does not exist or lacks its history, where `open`
 * only reports that. It looks up the match of each retraction. And it decodes each event with its monitor's types.
 */
import { Array, Deferred, Effect, Stream, Struct } from "effect"
import { type NotFound, StalePosition } from "../definitions/error.ts"
import type { TypedMonitor } from "../plugin/typed-monitor.ts"
import type { FeedEvent, FeedEventOf } from "./event.ts"
import { itemsOf } from "./items.ts"
import type { FollowRequest } from "./plan.ts"
import { notStored } from "./not-stored.ts"
import type {
  FeedItem,
  FeedListener,
  FeedRequest,
  MatchEmitted,
  MatchRetracted,
  RetractedMatch,
} from "../history/feed/item.ts"
import type { MissingHistory } from "../history/feed/missing-history.ts"
import { BEGINNING } from "../history/feed/position.ts"
import { checkRequest, type FeedReads, type StreamError, type StreamOptions } from "./request.ts"
import { itemReader } from "../history/feed/typed.ts"

/** An item with its match, which is null if the match of a retraction is no longer stored. */
interface ItemWithMatch {
  readonly item: MatchEmitted | MatchRetracted
  readonly match: RetractedMatch | null
}

const isMatchOrRetraction = (item: FeedItem): item is MatchEmitted | MatchRetracted =>
  item._tag !== "CheckpointAdvanced"

/** Looks up the matches of all retractions at once, so that they share a query. */
const withMatches = Effect.fnUntraced(function* (
  feed: FeedReads,
  items: Array.NonEmptyReadonlyArray<MatchEmitted | MatchRetracted>,
) {
  const retractions = items.filter((item) => item._tag === "MatchRetracted")
  const found = yield* Effect.forEach(retractions, (item) => feed.retractedMatch(item), { concurrency: "unbounded" })
  const retractedMatches = new Map(Array.zip(retractions, found))
  return Array.map(items, (item): ItemWithMatch => {
    if (item._tag === "MatchRetracted") return { item, match: retractedMatches.get(item) ?? null }
    return { item, match: { ...item.match, ...Struct.pick(item, ["emissionCursor", "late"]) } }
  })
})

/** Fails as soon as `failure` does, even while it waits. Unlike `Stream.interruptWhen`, it lets no later item through. */
const failingWith = <A, E, Failure>(stream: Stream.Stream<A, E>, failure: Deferred.Deferred<never, Failure>) => {
  const failed = Deferred.await(failure)
  const checkNotFailed = Effect.when(failed, Deferred.isDone(failure))
  return Stream.transformPull(stream, (pull) =>
    Effect.succeed(Effect.tap(Effect.raceFirst(pull, failed), checkNotFailed)),
  )
}

/** The items of monitors that are read from the feed alone. */
const fromFeed = (feed: FeedReads, { monitors, from, after, ifChanged }: FollowRequest) =>
  Stream.unwrap(
    Effect.gen(function* () {
      const decoders = new Map(monitors.map((monitor) => [monitor.id, itemReader(monitor)]))
      const ids = [...decoders.keys()]
      // The pages of one monitor are read through an index.
      const request: FeedRequest = { positionsOf: ids, ...(ids.length === 1 && { monitor: ids[0]! }) }
      let lastPosition = after ?? (from === "beginning" ? BEGINNING : null)
      const warnings: Array<string> = []

      const failure = yield* Deferred.make<never, NotFound | MissingHistory>()
      const fail = (error: NotFound | MissingHistory) => Deferred.doneUnsafe(failure, Effect.fail(error))
      const listener: FeedListener = {
        onStart: (position) => (lastPosition = position),
        onMissingMonitor: (monitor) => fail(notStored(monitor)),
        onMissingHistory: fail,
        onEdit: (warning) => warnings.push(warning),
      }
      // Missing history comes first, because the way on from a `StalePosition` would accept it unseen.
      const items = yield* Effect.tapError(feed.open({ ...request, after: lastPosition }, listener), () =>
        Effect.when(Deferred.await(failure), Deferred.isDone(failure)),
      )
      if (ifChanged === undefined) for (const warning of warnings) yield* Effect.logWarning(warning)

      /**
       * A match is kept as long as its retraction, so this retraction was removed after it had been read. If a trim or
       * a restore did that, the feed refuses the last position, and its error has the way on.
       */
      const failAtGap = (retraction: ItemWithMatch["item"]) =>
        Effect.andThen(
          feed.open({ ...request, after: lastPosition }),
          Effect.fail(new StalePosition({ oldest: retraction.position, networks: [retraction.network] })),
        )

      const eventOf = Effect.fnUntraced(function* ({ item, match: stored }: ItemWithMatch) {
        if (stored === null) return yield* failAtGap(item)
        const { position, life } = item
        const { emissionCursor, late = false, ...undecoded } = stored
        const decode = decoders.get(stored.monitor)!
        const { match } = yield* decode({ match: undecoded }, position)
        const fields = { ...match, cursor: emissionCursor ?? match.cursor, position, life, late }
        lastPosition = position
        const event: FeedEvent<unknown> =
          item._tag === "MatchEmitted"
            ? { type: "match", ...fields }
            : { type: "retracted", match_id: match.id, ...fields }
        return event
      })

      return failingWith(items, failure).pipe(
        Stream.filter(isMatchOrRetraction),
        Stream.mapArrayEffect((chunk) => withMatches(feed, chunk)),
        Stream.mapEffect(eventOf),
      )
    }),
  )

export const streamOf = <M extends TypedMonitor | ReadonlyArray<TypedMonitor>>(
  feed: FeedReads,
  monitors: M,
  options: StreamOptions,
): Stream.Stream<FeedEventOf<M>, StreamError> =>
  Stream.unwrap(
    Effect.gen(function* () {
      const request = yield* checkRequest("stream", monitors, options)
      const steps = yield* feed.follow(request)
      const items: Stream.Stream<FeedEvent<unknown>, StreamError> = steps === null
        ? fromFeed(feed, request)
        : itemsOf(steps, request.after)
      return items as Stream.Stream<FeedEventOf<M>, StreamError>
    }),
  )
