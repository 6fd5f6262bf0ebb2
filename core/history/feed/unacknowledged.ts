/*
 * The critical matches that nobody has acknowledged, by monitor. Open consoles ask all the time, and no index helps,
 * because it would cost every commit. But a match that needs no acknowledgement never needs one again. So each match is
 * searched once, and afterwards only the candidates that an answer counts are read again.
 */
import { Effect, Semaphore } from "effect"
import type { MonitorTable } from "../../definitions/catalog/monitor-table.ts"
import type { FeedEnd } from "../../storage/feed-item.ts"
import { needsAcknowledgement } from "../../storage/operations/acknowledgements.ts"
import { Storage } from "../../storage/storage.ts"
import { searchesOf } from "./matches-page.ts"
import type { MatchFilter, Unacknowledged, UnacknowledgedGroup } from "./item.ts"
import { clampPage, MAX_PAGE_SIZE } from "./page-size.ts"
import { encodePosition, newestOf } from "./position.ts"
import { awaitSlice } from "./time-slices.ts"
import { matchView } from "./view.ts"

/** Counting a monitor's matches stops here. */
const MAX_COUNT = 100

/** After this many more candidates, a network is searched anew, which forgets the pruned ones. */
const MAX_GROWTH = 200_000

const FILTER: MatchFilter = { severity: ["critical"], acknowledged: false }

/** What has been searched in a network. */
interface Searched {
  /** The ids of its critical monitors. */
  readonly monitors: string
  readonly upTo: number
  /** How many candidates were added since the first search, or null until that has ended. */
  growth: number | null
  /** The rows of each monitor, oldest first. */
  readonly candidates: Map<string, Array<number>>
}

/**
 * Removes from `pks` the matches that no longer need an acknowledgement. It checks the newest first, and stops once
 * more than `MAX_COUNT` are known to need one.
 */
const confirm = Effect.fnUntraced(function* (pks: Array<number>) {
  const storage = yield* Storage
  for (let end = pks.length; end > 0 && pks.length - end <= MAX_COUNT;) {
    yield* awaitSlice
    const step = pks.slice(Math.max(0, end - MAX_COUNT - 1), end)
    const rows = yield* storage.attentionOf(step)
    const waiting = new Set(rows.filter((row) => row.isListed && needsAcknowledgement(row)).map(({ pk }) => pk))
    end -= step.length
    pks.splice(end, step.length, ...step.filter((pk) => waiting.has(pk)))
  }
})

export const makeUnacknowledged = (table: MonitorTable) => {
  const networks = new Map<string, Searched>()
  const lock = Semaphore.makeUnsafe(1)

  const catchUp = Effect.fnUntraced(function* ({ network, position }: FeedEnd) {
    const ordered = table.ordered()
    const monitors = table.idsWith(network, "critical").join()
    const known = networks.get(network)
    const isValid = known?.monitors === monitors && known.upTo <= position && (known.growth ?? 0) < MAX_GROWTH
    const searched: Searched = isValid ? known : { monitors, upTo: 0, growth: null, candidates: new Map() }
    const { candidates } = searched
    networks.delete(network)
    const extent = { after: new Map([[network, searched.upTo]]), upTo: new Map([[network, position]]) }
    for (const search of monitors === "" ? [] : searchesOf(FILTER, table, extent, MAX_COUNT)) {
      for (yield* search.seek; search.head !== undefined; yield* search.seek) {
        const { monitor, pk } = search.take()
        if (!candidates.has(monitor)) candidates.set(monitor, [])
        candidates.get(monitor)!.push(pk)
        if (searched.growth !== null) searched.growth++
      }
    }
    // If a severity changed meanwhile, the search may have passed over matches.
    if (table.ordered() === ordered)
      networks.set(network, { ...searched, upTo: position, growth: searched.growth ?? 0 })
    return [...candidates.values()].filter(({ length }) => length > 0)
  })

  const read = Effect.fn("Feed.unacknowledged")(function* (first?: number) {
    const storage = yield* Storage
    const ends = yield* storage.feedEnds()
    const positions = newestOf(ends)
    for (const network of networks.keys()) if (!positions.has(network)) networks.delete(network)
    const candidates = (yield* Effect.forEach(ends, (end) => catchUp(end))).flat()
    const groups: Array<UnacknowledgedGroup> = []
    let payload = 0
    let hasMore = false
    for (const pks of candidates.toSorted((a, b) => b.at(-1)! - a.at(-1)!)) {
      yield* confirm(pks)
      const [row] = yield* storage.matchRows(pks.slice(-1))
      if (row === undefined) continue
      hasMore = groups.length === clampPage(first) || payload >= MAX_PAGE_SIZE
      if (hasMore) break
      payload += row.payload.length
      const newest = { match: matchView(row), life: row.life, retracted: row.isRetracted }
      groups.push({ newest, count: Math.min(pks.length, MAX_COUNT), hasMore: pks.length > MAX_COUNT })
    }
    const cursor = encodePosition({ database: storage.databaseId }, positions)
    return { groups, hasMore, cursor } satisfies Unacknowledged
  })

  return (first?: number) => lock.withPermit(read(first))
}
