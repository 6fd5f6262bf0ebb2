/*
 * The critical matches that nobody has acknowledged, by monitor. Open consoles ask all the time, and no index helps,
 * because it would cost every commit. But a match that needs no acknowledgement never needs one again. So each match is
 * searched at most once, and afterwards only the candidates that an answer counts are read again.
 *
 * The search goes from the newest match back. If it finds many, it stops, and each monitor's older matches are searched
 * only when its count needs them. For example, of a flood of a million matches and one theft before it, the first answer
 * reads 1,000 and looks up the theft by its monitor.
 */
import { Effect, Semaphore } from "effect"
import type { MonitorTable } from "../../definitions/catalog/monitor-table.ts"
import type { FeedEnd } from "../../storage/feed-item.ts"
import { needsAcknowledgement } from "../../storage/operations/acknowledgements.ts"
import { type MatchKey, Storage } from "../../storage/storage.ts"
import type { MatchFilter, Unacknowledged, UnacknowledgedGroup } from "./item.ts"
import { MatchSearch } from "./match-search.ts"
import { clampPage, MAX_PAGE_SIZE } from "./page-size.ts"
import { encodePosition, newestOf } from "./position.ts"
import { awaitSlice } from "./time-slices.ts"
import { matchView } from "./view.ts"

/** Counting a monitor's matches stops here. */
const MAX_COUNT = 100

/** After this many more candidates, a network is searched anew, which forgets the pruned ones. */
const MAX_GROWTH = 200_000

/** A network's search stops after this many matches, or after about the cost of a lookup for each critical monitor. */
const MIN_FOUND = 1000
const FOUND_PER_MONITOR = 16

const FILTER: MatchFilter = { severity: ["critical"], acknowledged: false }

/** The matches of a monitor that may need an acknowledgement. */
interface Candidates {
  /** Their rows, oldest first. */
  readonly pks: Array<number>
  /** The search for those before them, if there may be any. */
  readonly older: MatchSearch | null
}

/** What has been searched in a network. */
interface Searched {
  /** The ids of its critical monitors. */
  readonly monitors: string
  readonly upTo: number
  /** How many candidates were added so far. */
  readonly growth: number
  readonly candidates: Map<string, Candidates>
}

/** Adds older candidates until there are `count`, or no more. */
const fillUp = Effect.fnUntraced(function* ({ pks, older }: Candidates, count: number) {
  if (older === null) return
  while (pks.length < count) {
    if (older.head === undefined) yield* older.seek
    if (older.head === undefined) return
    pks.unshift(older.take().pk)
  }
})

/**
 * Removes the candidates that no longer need an acknowledgement. It checks the newest first, and stops once more than
 * `MAX_COUNT` are known to need one.
 */
const confirm = Effect.fnUntraced(function* (candidates: Candidates) {
  const storage = yield* Storage
  const { pks } = candidates
  for (let confirmed = 0; confirmed <= MAX_COUNT;) {
    yield* fillUp(candidates, MAX_COUNT + 1)
    const end = pks.length - confirmed
    if (end === 0) return
    yield* awaitSlice
    const step = pks.slice(Math.max(0, end - MAX_COUNT - 1), end)
    const rows = yield* storage.attentionOf(step)
    const waiting = new Set(rows.filter((row) => row.isListed && needsAcknowledgement(row)).map(({ pk }) => pk))
    pks.splice(end - step.length, step.length, ...step.filter((pk) => waiting.has(pk)))
    confirmed += waiting.size
  }
})

export const makeUnacknowledged = (table: MonitorTable) => {
  const networks = new Map<string, Searched>()
  const lock = Semaphore.makeUnsafe(1)

  /** Searches the new matches of a network, and returns the candidates of its monitors that have any. */
  const catchUp = Effect.fnUntraced(function* ({ network, position }: FeedEnd) {
    const known = networks.get(network)
    const ids = table.idsWith(network, "critical")
    const monitors = ids.join()
    const isValid = known?.monitors === monitors && known.upTo <= position && known.growth < MAX_GROWTH
    const searched: Searched = isValid ? known : { monitors, upTo: 0, growth: 0, candidates: new Map() }
    const range = { network, after: searched.upTo, upTo: position, newestFirst: true, withSpared: true }
    const search = new MatchSearch(range, FILTER, table, MAX_COUNT)
    const limit = Math.max(MIN_FOUND, FOUND_PER_MONITOR * ids.length)
    const found: Array<MatchKey> = []
    while (ids.length > 0 && found.length < limit) {
      if (search.head === undefined) yield* search.seek
      if (search.head === undefined) break
      found.push(search.take())
    }
    const { candidates } = searched
    if (found.length === limit) {
      const before = { ...range, after: 0, upTo: found.at(-1)!.position - 1 }
      for (const monitor of ids)
        candidates.set(monitor, { pks: [], older: new MatchSearch(before, { ...FILTER, monitor }, table, 1) })
    }
    for (const { monitor, pk } of found.toReversed()) {
      candidates.getOrInsertComputed(monitor, () => ({ pks: [], older: null })).pks.push(pk)
    }
    networks.set(network, { ...searched, upTo: position, growth: searched.growth + found.length })
    for (const ofMonitor of candidates.values()) yield* fillUp(ofMonitor, 1)
    return [...candidates.values()].filter(({ pks }) => pks.length > 0)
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
    for (const ofMonitor of candidates.toSorted((a, b) => b.pks.at(-1)! - a.pks.at(-1)!)) {
      yield* confirm(ofMonitor)
      const { pks } = ofMonitor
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

  return (first?: number) =>
    lock.withPermit(
      Effect.suspend(() => {
        const ordered = table.ordered()
        // If a severity changed meanwhile, a search may have passed over matches.
        const forgetIfChanged = Effect.sync(() => {
          if (table.ordered() !== ordered) networks.clear()
        })
        return Effect.ensuring(read(first), forgetIfChanged)
      }),
    )
}
