import type { StoredFeedItem } from "../../storage/feed-item.ts"

/** The payload that one step of a reader should handle, in UTF-16 code units. */
export const STEP_SIZE = 64 * 1024

/** A page of a query ends once it has this much payload, because its response is serialised in one step. */
export const MAX_PAGE_SIZE = 2_000_000

/** The most items on a page of a query. */
export const MAX_PAGE = 1000

export const clampPage = (items = 50): number => Math.max(1, Math.min(items, MAX_PAGE))

const FIRST_PAGE = 16

export const sizeOf = (item: StoredFeedItem): number => (item.kind === "match" ? item.payload.length : 0)

/**
 * Chooses how many items a reader's next page has, from the size of those on its last. Calldata can make them very
 * large.
 */
export class PageSize<A> {
  readonly #sizeOf: (item: A) => number
  readonly #max: number
  limit: number

  constructor(max: number, sizeOfItem: (item: A) => number) {
    this.#sizeOf = sizeOfItem
    this.#max = max
    this.limit = Math.min(max, FIRST_PAGE)
  }

  adaptTo(page: ReadonlyArray<A>): void {
    if (page.length === 0) return
    const average = page.reduce((sum, item) => sum + this.#sizeOf(item), 0) / page.length
    this.limit = Math.min(this.#max, Math.ceil(STEP_SIZE / average))
  }
}
