import type { Stream } from "effect"
import type { FeedPage, FeedState, StoredFeedItem } from "../feed-item.ts"
import type { Read } from "./effects.ts"

export interface FeedOperations {
  /** Items of one network behind `after` (and at or before `upTo`), in position order. */
  readonly feedPage: (page: FeedPage) => Read<ReadonlyArray<StoredFeedItem>>
  /** The newest position after commits of any process that wrote feed items, where the database tells; it may leave some out. */
  readonly feedGrowth: Stream.Stream<{ readonly network: string; readonly position: number }>
  /** Every network that the feed has ever known, deleted ones left out. */
  readonly feedStates: (network?: string) => Read<ReadonlyArray<FeedState>>
}
