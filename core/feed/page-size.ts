import type { StoredFeedItem } from "../storage/feed-item.ts"

/** The payload that one step of a reader should handle, in UTF-16 code units. */
export const STEP_SIZE = 64 * 1024

const FIRST_PAGE = 32

export const sizeOf = (item: StoredFeedItem): number => (item.kind === "match" ? item.payload.length : 0)

/** The number of items for a reader's next page. It follows their size, because calldata can make them very large. */
export class PageSize {
  readonly #max: number
  limit: number

  constructor(max: number) {
    this.#max = max
    this.limit = Math.min(max, FIRST_PAGE)
  }

  adaptTo(page: ReadonlyArray<StoredFeedItem>): void {
    if (page.length === 0) return
    const average = page.reduce((sum, item) => sum + sizeOf(item), 0) / page.length
    this.limit = Math.min(this.#max, Math.ceil(STEP_SIZE / average))
  }
}
