/*
 * Reads one page of stored matches. Each network has its own feed, so a cursor holds a position for each network.
 *
 * 1. Decode the cursors, and refuse one that is ahead of the feed.
 * 2. Search each network for one match more than the page needs, which tells whether another page follows. With
 *    `first`, networks are read one after the other, oldest match first. With `last`, they are merged by event time.
 * 3. Read the rows. The page ends early if their payloads are large.
 * 4. Fail if matches after the `after` cursor have been pruned, so that the reader does not miss them unknowingly.
 *
 * For example, network `a` has matches at 10:00 and 10:20, and `b` has one at 10:10. `first: 2` returns both of `a`,
 * and the next page has that of `b`. `last: 2` returns those of 10:10 and 10:20.
 */
import { Effect } from "effect"
import type { MonitorTable } from "../../definitions/catalog/monitor-table.ts"
import { InvalidPosition } from "../../definitions/error.ts"
import { type MatchKey, type MatchRow, Storage } from "../../storage/storage.ts"
import { confinementOf, visibleTo } from "./confinement.ts"
import type { MatchesRequest, MatchPage } from "./item.ts"
import { MatchSearch } from "./match-search.ts"
import { clampPage, MAX_PAGE, MAX_PAGE_SIZE, PageSize } from "./page-size.ts"
import { itemFilter } from "./item-filter.ts"
import {
  aheadOf,
  decodePosition,
  encodePosition,
  newestOf,
  OLDEST,
  type TokenScope,
  type Positions,
  positionsBefore,
} from "./position.ts"
import { neededAfter, staleness, withWaiversOfPaging } from "./staleness.ts"
import { awaitSlice } from "./time-slices.ts"
import { matchView } from "./view.ts"

type Request = MatchesRequest & TokenScope

/** The network and the key of a match that a search found, by which its row is read. */
interface MatchLocation {
  readonly network: string
  readonly key: MatchKey
}

/** Reads the rows of a page. It ends early if they are large, and leaves out what was pruned meanwhile. */
const readRows = Effect.fnUntraced(function* (found: ReadonlyArray<MatchLocation>, limit: number) {
  const storage = yield* Storage
  const size = new PageSize<MatchRow>(MAX_PAGE, ({ payload }) => payload.length)
  const page: Array<MatchLocation & { readonly row: MatchRow }> = []
  let payload = 0
  for (let next = 0; next < Math.min(found.length, limit);) {
    yield* awaitSlice
    const step = found.slice(next, Math.min(next + size.limit, limit))
    const rows = yield* storage.matchRows(step.map(({ key }) => key.pk))
    const byPk = new Map(rows.map((row) => [row.pk, row]))
    size.adaptTo(rows)
    next += step.length
    for (const one of step) {
      if (payload >= MAX_PAGE_SIZE) return { page, hasMore: true }
      const row = byPk.get(one.key.pk)
      if (row === undefined) continue
      page.push({ ...one, row })
      payload += row.payload.length
    }
  }
  return { page, hasMore: found.length > limit }
})

const itemOf = (
  cursor: string,
  { key, row }: MatchLocation & { readonly row: MatchRow },
): MatchPage["items"][number] => ({
  cursor,
  match: matchView(row),
  life: row.life,
  retracted: key.isRetracted,
})

/** The positions that a request covers. */
export interface Extent {
  readonly after: Positions
  readonly upTo: Positions
}

/**
 * Whether a request also gets spared matches, which pruning has kept while it removed later ones. They have gaps after
 * them, so they suit a search, but not a reader that follows the feed in order.
 */
const showsSpared = ({ last, acknowledged, search = "" }: MatchesRequest): boolean =>
  last !== undefined || acknowledged !== undefined || search.trim() !== ""

export const searchesOf = (
  request: MatchesRequest,
  monitors: MonitorTable,
  { after, upTo }: Extent,
  expected: number,
) =>
  Array.from(upTo)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([network, end]) => {
      const range = { network, after: after.get(network) ?? 0, upTo: end, newestFirst: request.last !== undefined }
      return new MatchSearch({ ...range, withSpared: showsSpared(request) }, request, monitors, expected)
    })

/** The oldest matches, network by network. The first page records the newest positions, and later pages stop there. */
const firstPage = Effect.fnUntraced(function* (request: Request, monitors: MonitorTable, extent: Extent) {
  const limit = clampPage(request.first)
  const found: Array<MatchLocation> = []
  for (const search of searchesOf(request, monitors, extent, limit + 1)) {
    while (found.length <= limit) {
      if (search.head === undefined) yield* search.seek
      if (search.head === undefined) break
      found.push({ network: search.network, key: search.take() })
    }
  }
  const { page, hasMore } = yield* readRows(found, limit)
  const positions = new Map(extent.after)
  const passNetworks = (before?: string) => {
    for (const [network, end] of extent.upTo)
      if ((before === undefined || network < before) && end > (positions.get(network) ?? 0)) positions.set(network, end)
  }
  const items: Array<MatchPage["items"][number]> = []
  for (const [network, ofNetwork] of Map.groupBy(page, (one) => one.network)) {
    passNetworks(network)
    for (const one of ofNetwork) {
      yield* awaitSlice
      positions.set(network, one.key.position)
      items.push(itemOf(encodePosition(request, positions, extent.upTo, network), one))
    }
  }
  if (!hasMore) passNetworks()
  const endCursor = (hasMore ? items.at(-1)?.cursor : undefined) ?? encodePosition(request, positions)
  return { items, hasNextPage: hasMore, hasPreviousPage: false, endCursor } satisfies MatchPage
})

/**
 * The time by which networks are merged. A delayed match has none, because its old time would hold back all that its
 * network found before it.
 */
const timeOf = ({ time, isDelayed }: MatchKey): number | null => (isDelayed ? null : time)

/** Whether match `a` is newer than `b`: by event time, or else by the order in which their rows were stored. */
const isNewer = (a: MatchKey, b: MatchKey): boolean => {
  const timeA = timeOf(a)
  const timeB = timeOf(b)
  return timeA === null || timeB === null || timeA === timeB ? a.pk > b.pk : timeA > timeB
}

/** The newest matches. Each network keeps the order of its feed, and networks are merged by event time. */
const lastPage = Effect.fnUntraced(function* (request: Request, monitors: MonitorTable, extent: Extent) {
  const limit = clampPage(request.last)
  const found: Array<MatchLocation> = []
  const searches = searchesOf(request, monitors, extent, Math.ceil(limit / extent.upTo.size) + 1)
  for (const search of searches) yield* search.seek
  while (true) {
    const open = searches.filter(({ head }) => head !== undefined)
    if (open.length === 0) break
    const newest = open.reduce((a, b) => (isNewer(b.head!, a.head!) ? b : a))
    if (found.push({ network: newest.network, key: newest.take() }) > limit) break
    if (newest.head === undefined) yield* newest.seek
  }
  const { page, hasMore } = yield* readRows(found, limit)
  const positions = new Map(extent.upTo)
  const items: Array<MatchPage["items"][number]> = []
  for (const one of page) {
    yield* awaitSlice
    positions.set(one.network, one.key.position)
    items.push(itemOf(encodePosition(request, positions, undefined, one.network), one))
    positions.set(one.network, one.key.position - 1)
  }
  const hasNextPage = request.before != null
  const endCursor = (hasNextPage ? items[0]?.cursor : undefined) ?? encodePosition(request, extent.upTo)
  return { items: items.toReversed(), hasNextPage, hasPreviousPage: hasMore, endCursor } satisfies MatchPage
})

/** A page of the feed's matches. */
export const matchesPage = Effect.fn("Feed.matches")(function* (given: MatchesRequest, monitors: MonitorTable) {
  const storage = yield* Storage
  const confinement = confinementOf(given.confinedTo, monitors)
  const request: Request = { ...given, database: storage.databaseId, confinement }
  const { network } = request
  const after = decodePosition(request.after ?? OLDEST, request)
  if (after instanceof InvalidPosition) return yield* after
  const before = request.before == null ? null : decodePosition(request.before, request)
  if (before instanceof InvalidPosition) return yield* before
  const ends = visibleTo(confinement, yield* storage.feedEnds(network))
  const ahead = aheadOf(after.positions, ends) ?? (before && aheadOf(before.positions, ends))
  if (ahead !== null) return yield* ahead
  // A restore renumbers the feed, so that nothing would come before an older cursor.
  const restored =
    before &&
    staleness(before.positions, itemFilter(request, [], monitors), yield* storage.feedStates(network, new Map()))
  if (restored !== null) return yield* restored

  const isLast = request.last !== undefined
  const upTo = before === null ? ((isLast ? null : after.bound) ?? newestOf(ends)) : positionsBefore(before)
  const page = yield* (isLast ? lastPage : firstPage)(request, monitors, { after: after.positions, upTo })

  if (after.positions.size > 0) {
    const kinds = after.bound !== null && !isLast && showsSpared(request) ? [] : (["match"] as const)
    const filter = { ...itemFilter(request, kinds, monitors), strict: true }
    const positions = withWaiversOfPaging(after)
    const needed = new Map(ends.map(({ network: id }) => [id, neededAfter(positions, filter, id)!]))
    const stale = staleness(positions, filter, visibleTo(confinement, yield* storage.feedStates(network, needed)))
    if (stale !== null) return yield* stale
  }
  return page
})
