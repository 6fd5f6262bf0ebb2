import type { Cursor } from "../model/cursor.ts"
import type { Provenance } from "../model/former-revision.ts"
import type { FeedRestore } from "./restores.ts"

/** Selects the feed items of a network with `after` < position <= `upTo`. */
export interface FeedPage {
  readonly network: string
  /** Only the items of these monitors. Each costs a lookup by index. */
  readonly monitors?: ReadonlyArray<string> | undefined
  readonly kinds: ReadonlyArray<"match" | "retracted">
  readonly after: number
  readonly upTo?: number
  readonly limit: number
}

export interface MatchItem extends Provenance {
  readonly kind: "match"
  readonly network: string
  readonly position: number
  readonly life: number
  readonly emission: string | null
  /** For matches that passed a gate together: the cursor of the last one, by which a reset undoes them all. */
  readonly emissionCursor?: Cursor
  readonly late: boolean
  /** Set if it is late because a backfill has found it. */
  readonly isBackfilled?: true
  readonly matchId: string
  readonly monitor: string
  readonly cursor: Cursor
  readonly time: number | null
  readonly payload: string
}

export interface RetractedItem extends Provenance {
  /** Set if its gate made the match critical. */
  readonly isCritical?: true
  readonly kind: "retracted"
  readonly network: string
  readonly position: number
  readonly life: number
  readonly matchId: string
  readonly monitor: string
  readonly cursor: Cursor
}

export type StoredFeedItem = MatchItem | RetractedItem

/** A network's newest feed position. */
export interface FeedEnd {
  readonly network: string
  readonly position: number
}

/** A network's feed: its newest position, and the newest trimmed one per monitor and kind. */
export interface FeedState extends FeedEnd {
  /** Set after a restore: lower positions belong to earlier generations. */
  readonly firstPosition?: number
  readonly restores?: ReadonlyArray<FeedRestore>
  readonly trims: ReadonlyArray<{
    readonly monitor: string
    readonly kind: "match" | "retracted"
    readonly position: number
  }>
}
