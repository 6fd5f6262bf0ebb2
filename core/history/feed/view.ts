import type { Match } from "../../model/sink-event.ts"
import type { MatchItem, StoredFeedItem } from "../../storage/feed-item.ts"
import type { MatchView } from "../../definitions/views.ts"
import type { FeedItem } from "./item.ts"

export const matchView = (item: Pick<MatchItem, "cursor" | "time" | "payload">): MatchView => ({
  ...(JSON.parse(item.payload) as Match),
  cursor: item.cursor,
  time: item.time,
})

/** A stored item that subscribers share, so that its payload is parsed only once. */
export class SharedItem {
  readonly stored: StoredFeedItem
  /** Its encoded position, shared by all subscribers that follow only its network. */
  token: string | null = null
  #match: MatchView | null = null

  constructor(stored: StoredFeedItem) {
    this.stored = stored
  }

  /** The match of an item of the kind "match". */
  get match(): MatchView {
    return (this.#match ??= matchView(this.stored as MatchItem))
  }

  show(position: string): FeedItem {
    const { stored } = this
    const { network, life } = stored
    if (stored.kind === "retracted") {
      const { monitor, matchId, cursor } = stored
      return { _tag: "MatchRetracted", position, network, monitor, matchId, life, cursor }
    }
    const { emission, emissionCursor, late } = stored
    return {
      _tag: "MatchEmitted",
      position,
      network,
      match: this.match,
      life,
      emission,
      late,
      ...(emissionCursor && { emissionCursor }),
    }
  }
}
