import type { Stream } from "effect"
import type { FeedPage, FeedState, StoredFeedItem } from "../feed-item.ts"
import type { Read } from "./effects.ts"

export interface FeedOperations {
  /** A page of one network's feed, in position order. */
  readonly feedPage: (page: FeedPage) => Read<ReadonlyArray<StoredFeedItem>>
  /** Emits the newest position after any process commits feed items. Best effort, and only on PostgreSQL. */
  readonly feedGrowth: Stream.Stream<{ readonly network: string; readonly position: number }>
  /** The feed state of one network or of all, without deleted ones. */
  readonly feedStates: (network?: string) => Read<ReadonlyArray<FeedState>>
}
