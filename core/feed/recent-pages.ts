import { Clock, Effect } from "effect"
import type { FeedPage } from "../storage/feed-item.ts"
import type { Storage } from "../storage/storage.ts"
import { SharedItem } from "./view.ts"

/** Few, so that pages are dropped before the garbage collector moves them to the old generation. */
const CAPACITY = 6
const MAX_AGE_MS = 1_000

/** Lets subscribers that catch up together, as after a restart, read and parse each page only once. */
export class RecentPages {
  readonly #pages = new Map<string, { readonly items: ReadonlyArray<SharedItem>; readonly readAt: number }>()

  readonly read = Effect.fnUntraced(
    { self: this },
    function* (this: RecentPages, storage: Storage["Service"], page: FeedPage) {
      const key = JSON.stringify([page.network, page.monitor, page.kinds, page.after, page.limit])
      const now = yield* Clock.currentTimeMillis
      const known = this.#pages.get(key)
      if (known !== undefined && now - known.readAt < MAX_AGE_MS) return known.items
      const items = (yield* storage.feedPage(page)).map((item) => new SharedItem(item))
      // The first page changes with pruning, and the last with new items.
      if (page.after > 0 && items.length === page.limit) this.#pages.set(key, { items, readAt: now })
      if (this.#pages.size > CAPACITY) this.#pages.delete(this.#pages.keys().next().value!)
      return items
    },
  )
}
