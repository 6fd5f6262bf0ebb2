/*
 * Follows the feed for one subscriber. Nothing is queued for it: it keeps only a position for each network, so a slow
 * subscriber builds up no backlog in memory and delays no one. Each `read`:
 *
 * 1. Reads from the live log, which all subscribers share, if that still holds all the next items.
 * 2. Otherwise reads one page from storage, taking the networks in turn. It fails with `StalePosition` if items that
 *    the subscriber is owed have been trimmed.
 *
 * For example, a subscriber resumes at position 100, and the log holds positions 901 to 1,000. It pages through storage
 * until it has reached at least 900, and then joins the log, skipping what it already has. If it later falls behind the
 * log, it returns to storage.
 */
import { Effect } from "effect"
import type { StorageError } from "../../storage/error.ts"
import type { FeedState, StoredFeedItem } from "../../storage/feed-item.ts"
import { generationsOf } from "../../storage/generation.ts"
import { Storage } from "../../storage/storage.ts"
import { visibleTo } from "./confinement.ts"
import { type ItemFilter, monitorsOf, wouldShow } from "./item-filter.ts"
import type { LiveLog } from "./live-log.ts"
import { PageSize, sizeOf, STEP_SIZE } from "./page-size.ts"
import type { Positions } from "./position.ts"
import type { RecentPages } from "./recent-pages.ts"
import { neededAfter, requireNoneDeleted, stalenessWithResets, waiverOf } from "./staleness.ts"
import { awaitSlice, awaitSpareSlice } from "./time-slices.ts"
import type { SharedItem } from "./view.ts"

/** What all readers of a feed share. */
export interface SharedFeed {
  /** Loads the monitors' revisions, which a filter by severity needs before it judges items. */
  readonly loadRevisions: Effect.Effect<void, StorageError>
  /** Provides storage, for pages only. Changing the context for every live item would cost CPU time per subscriber. */
  readonly withStorage: <A, E>(effect: Effect.Effect<A, E, Storage>) => Effect.Effect<A, E>
  readonly log: LiveLog
  readonly pages: RecentPages
  /** The most items of one read. */
  readonly page: number
}

/** One subscriber's place in the feed. */
export class FeedReader {
  readonly #log: LiveLog
  readonly #shared: SharedFeed
  readonly #filter: ItemFilter
  readonly #onItem: (item: SharedItem) => void
  readonly #pageSize: PageSize<StoredFeedItem>
  readonly #positions: Map<string, number>
  /** The next entry of the log, or null while pages are read from storage. */
  #next: number | null = null
  /** The network of the last page, for round-robin reading. */
  #lastNetwork = ""
  /** The restored networks that the positions were last checked against. */
  #restored: ReadonlyArray<FeedState> | null = null
  /** The networks of a confined subscriber, as they were when it last read. */
  #networks: ReadonlySet<string> | undefined
  /** The only monitors whose items it shows; undefined if it shows all. */
  readonly #monitors: ReadonlyArray<string> | undefined
  /** The networks in which so few items are of those monitors that looking them up costs less than a scan. */
  readonly #sparse = new Set<string>()

  /** @param onItem gets each item that passes the filter, when `positions` have just reached it */
  constructor(shared: SharedFeed, filter: ItemFilter, positions: Positions, onItem: (item: SharedItem) => void) {
    this.#log = shared.log
    this.#shared = shared
    this.#filter = filter
    this.#onItem = onItem
    this.#monitors = monitorsOf(filter)
    this.#pageSize = new PageSize(shared.page, sizeOf)
    this.#positions = new Map(positions)
  }

  /** How far each network was read, including filtered items. */
  get positions(): Positions {
    return this.#positions
  }

  /** Whether it has read all that the live log holds. */
  get isAtEnd(): boolean {
    return this.#next === this.#log.end
  }

  /** Reads the next items, if there are any. Give way with `awaitSlice` before each call. */
  readonly read = Effect.gen({ self: this }, function* () {
    const { confinement } = this.#filter
    if (this.#restored !== this.#log.restored) {
      this.#restored = this.#log.restored
      const stale = stalenessWithResets(this.#positions, this.#filter, visibleTo(confinement, this.#restored))
      if (stale !== null) return yield* stale
    }
    if (this.#filter.selects !== undefined) yield* this.#shared.loadRevisions
    if (confinement !== undefined) this.#followNetworks(confinement.networks)
    this.#join()
    if (this.#next === null) yield* this.#shared.withStorage(this.#pageFromStorage())
    else this.#takeFromLog(this.#next)
  })

  concerns(network: string): boolean {
    if (this.#networks?.has(network) === false) return false
    return this.#filter.network === undefined || this.#filter.network === network
  }

  /** Leaves the live log when a monitor brings a new network, because it has passed over that network's items there. */
  #followNetworks(networks: ReadonlySet<string>): void {
    if (networks.size === this.#networks?.size) return
    this.#networks = new Set(networks)
    this.#next = null
  }

  /** Switches to the live log if there is no gap before it, and otherwise to storage. */
  #join(): void {
    if (this.#next !== null && this.#next < this.#log.start) this.#next = null
    if (this.#next !== null) return
    for (const [network, floor] of this.#log.floors)
      if (this.concerns(network) && (this.#positions.get(network) ?? 0) < floor) return
    this.#next = this.#log.start
  }

  #takeFromLog(from: number): void {
    let next = from
    for (let count = 0, size = 0; next < this.#log.end && count < this.#shared.page && size < STEP_SIZE; next++) {
      const item = this.#log.at(next)
      if (!this.#take(item)) continue
      count++
      size += sizeOf(item.stored)
    }
    this.#next = next
  }

  #advance(network: string, position: number): void {
    this.#positions.set(network, position)
    // Most subscribers have only this position, and need no lookup for each item.
    if (this.#positions.size === 1) return
    const waiver = waiverOf(network)
    if (position >= (this.#positions.get(waiver) ?? Infinity)) this.#positions.delete(waiver)
  }

  /** Advances past an item, and passes it on if it is new and passes the filter. Returns whether it does. */
  #take(item: SharedItem): boolean {
    const { network, position } = item.stored
    if (!this.concerns(network) || position <= (this.#positions.get(network) ?? 0)) return false
    this.#advance(network, position)
    if (!wouldShow(this.#filter, network, item.stored)) return false
    this.#onItem(item)
    return true
  }

  /** Reads one page of the network whose turn it is. */
  #pageFromStorage = Effect.fnUntraced({ self: this }, function* (this: FeedReader) {
    yield* awaitSpareSlice
    const storage = yield* Storage
    const network = this.#nextLagging()
    if (network === undefined) return
    this.#lastNetwork = network
    const { generation } = this.#log
    const upTo = this.#log.read.get(network)!
    const needed = neededAfter(this.#positions, this.#filter, network)
    const { kinds } = this.#filter
    if (kinds.length > 0) {
      const { limit } = this.#pageSize
      const after = this.#positions.get(network) ?? 0
      const monitors = this.#monitors?.length === 1 || this.#sparse.has(network) ? this.#monitors : undefined
      const page = yield* this.#shared.pages.read({ network, monitors, kinds, after, upTo, limit })
      if (needed !== undefined) {
        // Checked after reading the page, so that a concurrent trim cannot go unnoticed.
        const states = yield* storage.feedStates(network, new Map([[network, needed]]))
        const stale = stalenessWithResets(this.#positions, this.#filter, states)
        if (stale !== null) return yield* stale
        yield* requireNoneDeleted(this.#positions, this.#filter)
      }
      // After a failover, the items that seem to be missing have other positions.
      if (generation !== generationsOf(storage).generation) return
      this.#pageSize.adaptTo(page.map((item) => item.stored))
      yield* awaitSlice
      const shown = page.filter((item) => this.#take(item)).length
      if (page.length === limit) return this.#judgeDensity(network, shown, page.at(-1)!.stored.position - after)
    }
    this.#advance(network, upTo)
  })

  /**
   * Decides how the network's next page is read, from how many of the last positions were shown. A lookup costs about as
   * much for each monitor as a scan does for each position, and twice as much for each item.
   */
  #judgeDensity(network: string, shown: number, positions: number): void {
    if (this.#monitors === undefined) return
    const { limit } = this.#pageSize
    const positionsOfPage = (limit * positions) / shown
    if (positionsOfPage > this.#monitors.length + 2 * limit) this.#sparse.add(network)
    else this.#sparse.delete(network)
  }

  /** The next network, round robin by id, that this subscriber has not read to the end. */
  #nextLagging(): string | undefined {
    const lagging = Array.from(this.#log.read)
      .filter(([network, upTo]) => this.concerns(network) && (this.#positions.get(network) ?? 0) < upTo)
      .map(([network]) => network)
      .toSorted()
    return lagging.find((network) => network > this.#lastNetwork) ?? lagging[0]
  }
}
