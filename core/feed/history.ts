import { Effect } from "effect"
import type { FeedPage, MatchItem } from "../storage/feed-item.ts"
import { Storage } from "../storage/storage.ts"
import { InvalidPosition } from "../definitions/error.ts"
import type { MatchesRequest, MatchPage } from "./item.ts"
import { MAX_PAGE_SIZE, PageSize, sizeOf } from "./page-size.ts"
import { aheadOf, decodePosition, encodePosition, type ItemFilter, newestOf, OLDEST, staleness } from "./position.ts"
import { awaitSlice } from "./time-slices.ts"
import { matchView } from "./view.ts"

const MAX_PAGE = 1000

/** The positions that one query may cover. After a rewind, it may have to skip a retracted match at each of them. */
const SPAN = 2048

/** Reads up to `limit` unretracted matches in short steps. It stops early once it has a full page and one more. */
const readUnretracted = Effect.fnUntraced(function* (page: Omit<FeedPage, "kinds"> & { readonly upTo: number }) {
  const storage = yield* Storage
  const size = new PageSize(MAX_PAGE, sizeOf)
  const found: Array<MatchItem> = []
  let payload = 0
  for (let { after } = page; after < page.upTo && found.length < page.limit;) {
    yield* awaitSlice
    const upTo = Math.min(after + SPAN, page.upTo)
    const limit = Math.min(size.limit, page.limit - found.length)
    const items = yield* storage.feedPage({ ...page, kinds: ["match"], standing: true, after, upTo, limit })
    size.adaptTo(items)
    found.push(...items.filter((item) => item.kind === "match"))
    for (const item of items) payload += sizeOf(item)
    if (items.length > 0 && payload - sizeOf(items.at(-1)!) >= MAX_PAGE_SIZE) break
    after = items.length === limit ? items.at(-1)!.position : upTo
    if (items.length > 0 || after === page.upTo) continue
    // An index skips what was pruned or belongs to other monitors.
    const [next] = yield* storage.feedPage({ ...page, kinds: ["match"], after, limit: 1 })
    after = next === undefined ? page.upTo : next.position - 1
  }
  return found
})

/**
 * A page of the feed's unretracted matches, ordered by network id and then oldest first. The first page records the
 * newest positions, and later pages stop there.
 */
export const matchesPage = Effect.fn("Feed.matches")(function* (request: MatchesRequest) {
  const storage = yield* Storage
  const { network, monitor } = request
  const first = Math.max(1, Math.min(request.first, MAX_PAGE))
  const token = decodePosition(request.after ?? OLDEST, network)
  if (token instanceof InvalidPosition) return yield* token
  const before = yield* storage.feedStates(network)
  const ahead = aheadOf(token.positions, before)
  if (ahead !== null) return yield* ahead

  const bound = token.bound ?? newestOf(before)
  const positions = new Map(token.positions)
  const items: Array<MatchPage["items"][number]> = []
  let payload = 0
  let hasNextPage = false
  for (const [id, upTo] of Array.from(bound).toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    const after = positions.get(id) ?? 0
    if (after >= upTo) continue
    const stored = yield* readUnretracted({
      network: id,
      after,
      upTo,
      limit: first - items.length + 1,
      ...(monitor === undefined ? {} : { monitor }),
    })
    for (const item of stored) {
      if (items.length === first || payload >= MAX_PAGE_SIZE) {
        hasNextPage = true
        break
      }
      yield* awaitSlice
      payload += sizeOf(item)
      positions.set(id, item.position)
      items.push({ cursor: encodePosition(network, positions, bound), match: matchView(item) })
    }
    if (hasNextPage) break
    positions.set(id, upTo)
  }

  if (token.positions.size > 0) {
    const filter: ItemFilter = {
      kinds: ["match"],
      ...(network === undefined ? {} : { network }),
      ...(monitor === undefined ? {} : { monitor }),
    }
    const stale = staleness(token.positions, filter, yield* storage.feedStates(network))
    if (stale !== null) return yield* stale
  }
  const endCursor = hasNextPage ? items.at(-1)!.cursor : encodePosition(network, positions)
  return { items, hasNextPage, endCursor } satisfies MatchPage
})
