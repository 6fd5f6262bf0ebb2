import { Context, type Effect, Layer, type Stream } from "effect"
import type { StorageError } from "../storage/error.ts"
import { Storage } from "../storage/storage.ts"
import type { InvalidPosition, StalePosition } from "../definitions/error.ts"
import type { FeedHub } from "../feed/hub.ts"
import type { FeedItem, FeedRequest, MatchesRequest, MatchPage, MatchRetracted } from "../feed/item.ts"
import { defaultLimits, makeFeed } from "../feed/make.ts"
import type { CheckpointView, MatchView } from "./resources.ts"

export type * from "../feed/item.ts"

/** The durable, ordered, bounded log of matches and retractions. */
export class Feed extends Context.Service<
  Feed,
  {
    /**
     * The items after `after`, then live ones. The start is fixed when this effect succeeds, so nothing is missed if
     * the stream is pulled later. The stream fails with StalePosition if items are trimmed before it reaches them.
     */
    readonly open: (
      request: FeedRequest,
    ) => Effect.Effect<
      Stream.Stream<FeedItem, StalePosition | StorageError>,
      StalePosition | InvalidPosition | StorageError
    >
    /** The current checkpoint of each network first, then each advance (coalesced when the reader is slow). */
    readonly checkpoints: (network?: string) => Stream.Stream<CheckpointView, StorageError>
    /** The match that a retraction undid; null if it is no longer stored. */
    readonly retractedMatch: (item: MatchRetracted) => Effect.Effect<MatchView | null, StorageError>
    /** The retained matches that were not retracted, ordered by network and then oldest first. */
    readonly matches: (
      request: MatchesRequest,
    ) => Effect.Effect<MatchPage, StalePosition | InvalidPosition | StorageError>
  }
>()("blockwatcher/Feed") {
  static readonly layer: Layer.Layer<Feed, StorageError, Storage | FeedHub> = Layer.effect(
    Feed,
    makeFeed(defaultLimits),
  )
}
