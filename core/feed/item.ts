import type { Cursor } from "../model/cursor.ts"
import type { CheckpointView, MatchView } from "../definitions/views.ts"

export type FeedItem = MatchEmitted | MatchRetracted | CheckpointAdvanced

export interface MatchEmitted {
  readonly _tag: "MatchEmitted"
  /** Opaque; pass it as `after` to continue after this item. */
  readonly position: string
  readonly network: string
  readonly match: MatchView
  readonly life: number
  readonly emission: string | null
  readonly late: boolean
}

export interface MatchRetracted {
  readonly _tag: "MatchRetracted"
  readonly position: string
  readonly network: string
  readonly monitor: string
  readonly matchId: string
  readonly life: number
  readonly cursor: Cursor
}

/** Live only and coalesced: its position is that of the newest item before it. */
export interface CheckpointAdvanced {
  readonly _tag: "CheckpointAdvanced"
  readonly position: string
  readonly network: string
  readonly checkpoint: CheckpointView
}

export interface FeedRequest {
  readonly network?: string
  readonly monitor?: string
  readonly kinds: ReadonlyArray<FeedItem["_tag"]>
  /** Where to start: null for now, `"0"` for the oldest retained item, or an item's `position`. */
  readonly after: string | null
}

export interface MatchesRequest {
  readonly network?: string
  readonly monitor?: string
  /** The page size, clamped to 1 to 1000. */
  readonly first: number
  /** Where to start: null or `"0"` for the oldest retained match, a page's cursor, or an item's `position`. */
  readonly after: string | null
}

export interface MatchPage {
  readonly items: ReadonlyArray<{ readonly cursor: string; readonly match: MatchView }>
  readonly hasNextPage: boolean
  /** The cursor after the last item. A subscription can continue from that of the last page without a gap. */
  readonly endCursor: string
}
