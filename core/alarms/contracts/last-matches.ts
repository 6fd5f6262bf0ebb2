import { Effect } from "effect"
import { stringsOf } from "../../definitions/catalog/monitor-search.ts"
import { awaitSlice } from "../../history/feed/time-slices.ts"
import { Feed, type FoundMatch, type MatchPage } from "../../services/feed.ts"
import type { ContractView } from "./contracts.ts"

export interface LastMatch {
  readonly found: FoundMatch | null
  /** Whether `found` is certainly the last match. It is not if a newer one may be among those that were not read. */
  readonly isCertain: boolean
}

/**
 * How far the search goes. Searching the whole feed for each quiet address would let an open page load the database.
 */
const LIMITS = { monitors: 100, depth: 100, rows: 5_000 }

const timeOf = (found: FoundMatch | null | undefined): number =>
  found == null ? -Infinity : (found.match.time ?? found.match.cursor.primary)

/** For each address, the newest match of its monitors that is not about their other addresses. */
export const lastMatches = Effect.fnUntraced(function* (contracts: ReadonlyArray<ContractView>) {
  const feed = yield* Feed
  const pages = new Map<string, MatchPage>()
  let rows = 0
  /** Reads the `last` newest matches of a monitor. Returns undefined once the limit of rows is reached. */
  const newest = Effect.fnUntraced(function* (network: string, monitor: string, last: number) {
    const key = `${monitor} ${last}`
    yield* awaitSlice
    if (!pages.has(key) && (rows += last) <= LIMITS.rows)
      pages.set(key, yield* feed.matches({ network, monitor, last }))
    return pages.get(key)
  })

  const results: Array<LastMatch> = []
  for (const { network, monitors, isAboutOthers } of contracts) {
    let found: FoundMatch | null = null
    let unreadUntil = monitors.length > LIMITS.monitors ? Infinity : -Infinity
    for (const monitor of monitors.slice(0, LIMITS.monitors)) {
      const isOwn = ({ match }: FoundMatch) => !isAboutOthers(monitor, stringsOf(match.event))
      const first = yield* newest(network, monitor, 1)
      const page = first?.items.every(isOwn) ? first : yield* newest(network, monitor, LIMITS.depth)
      const own = page?.items.findLast(isOwn)
      if (own !== undefined && timeOf(own) > timeOf(found)) found = own
      if (page === undefined) unreadUntil = Infinity
      else if (own === undefined && page.hasPreviousPage) unreadUntil = Math.max(unreadUntil, timeOf(page.items[0]))
    }
    results.push({ found, isCertain: timeOf(found) >= unreadUntil })
  }
  return results
})
