import { Clock, Effect } from "effect"
import type { FeedPage } from "../../storage/feed-item.ts"
import { Storage } from "../../storage/storage.ts"
import { SharedItem } from "./view.ts"

/** The number of cached pages. It is low, so that they are dropped before the garbage collector promotes them. */
const CAPACITY = 6
const MAX_AGE_MS = 1_000

interface Page {
  readonly key: string
  readonly items: ReadonlyArray<SharedItem>
  readonly readAt: number
}

/** Lets subscribers that catch up together, as after a restart, read and parse each page only once. */
export class RecentPages {
  /**
   * The cached pages, newest first. They are not in a Map, because V8 links each discarded hash table to its successor,
   * so one table in the old generation would keep every later page alive until a full collection.
   */
  #pages: ReadonlyArray<Page> = []

  readonly read = Effect.fnUntraced({ self: this }, function* (this: RecentPages, page: FeedPage) {
    const key = JSON.stringify([page.network, page.monitors, page.kinds, page.after, page.limit])
    const now = yield* Clock.currentTimeMillis
    const known = this.#pages.find((one) => one.key === key)
    if (known !== undefined && now - known.readAt < MAX_AGE_MS) return known.items
    const storage = yield* Storage
    const items = (yield* storage.feedPage(page)).map((item) => new SharedItem(item))
    // The first page changes with pruning, and the last with new items.
    if (page.after > 0 && items.length === page.limit)
      this.#pages = [{ key, items, readAt: now }, ...this.#pages.slice(0, CAPACITY - 1)]
    return items
  })
}
