import { Effect } from "effect"
import type { FeedPage } from "../../../core/storage/feed-item.ts"
import type { Storage } from "../../../core/storage/storage.ts"

/** The first `limit` matches of a network's feed that are not retracted. */
export const standingPage = Effect.fnUntraced(function* (
  storage: Storage["Service"],
  { network, after, limit }: Pick<FeedPage, "network" | "after" | "limit">,
) {
  const upTo = Number.MAX_SAFE_INTEGER
  const items = yield* storage.feedPage({ network, kinds: ["match"], after, limit: upTo })
  const keys = yield* storage.matchKeys({ network, after, upTo, newestFirst: false }, upTo)
  const standing = new Set(keys.flatMap(({ position, isRetracted }) => (isRetracted ? [] : [position])))
  return items.filter(({ position }) => standing.has(position)).slice(0, limit)
})
