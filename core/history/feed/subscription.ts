/*
 * Follows the feed for one subscriber. Nothing is queued for it: it keeps only a position for each network, so a slow
 * subscriber builds up no backlog in memory and delays no one. Each `pull`:
 *
 * 1. Reads from the live log, which all subscribers share, if that still holds all the next items.
 * 2. Otherwise reads one page from storage, taking the networks in turn. It fails with `StalePosition` if items that
 *    the subscriber is owed have been trimmed.
 * 3. Adds each network's newest checkpoint, if checkpoints are wanted and the items before it have been returned.
 *
 * For example, a subscriber resumes at position 100, and the log holds positions 901 to 1,000. It pages through storage
 * until it has reached at least 900, and then joins the log, skipping what it already has. If it later falls behind the
 * log, it returns to storage.
 */
import { Effect } from "effect"
import { isArrayNonEmpty, type NonEmptyReadonlyArray } from "effect/Array"
import type { StorageError } from "../../storage/error.ts"
import { generationsOf } from "../../storage/generation.ts"
import { Storage } from "../../storage/storage.ts"
import type { StalePosition } from "../../definitions/error.ts"
import { visibleTo } from "./confinement.ts"
import type { FeedItem } from "./item.ts"
import type { LiveLog } from "./live-log.ts"
import type { FeedState, StoredFeedItem } from "../../storage/feed-item.ts"
import { PageSize, sizeOf, STEP_SIZE } from "./page-size.ts"
import { type ItemFilter, wouldShow } from "./item-filter.ts"
import { encodePosition, type Positions } from "./position.ts"
import { owedAfter, stalenessWithResets, waiverOf } from "./staleness.ts"
import type { RecentPages } from "./recent-pages.ts"
import type { RecentTokens } from "./recent-tokens.ts"
import { awaitSlice, awaitSpareSlice } from "./time-slices.ts"
import type { SharedItem } from "./view.ts"

/** Where a subscription starts, fixed at the time it was opened. */
export interface Acceptance {
  readonly positions: Positions
  readonly token: string
  /** Checkpoint advances with a higher version are shown; null shows none. */
  readonly checkpointsAfter: number | null
}

/** What all subscribers of a feed share. */
interface Shared {
  /** Loads the monitors' revisions, which a filter by severity needs before it judges items. */
  readonly loadRevisions: Effect.Effect<void, StorageError>
  /** Provides storage, for pages only. Changing the context for every live item would cost CPU time per subscriber. */
  readonly withStorage: <A, E>(effect: Effect.Effect<A, E, Storage>) => Effect.Effect<A, E>
  readonly log: LiveLog
  readonly pages: RecentPages
  readonly tokens: RecentTokens
}

/** One subscriber's place in the feed, from which `pull` reads on. */
export class Subscription {
  readonly #log: LiveLog
  readonly #shared: Shared
  readonly #filter: ItemFilter
  readonly #page: number
  readonly #pageSize: PageSize<StoredFeedItem>
  /** How far each network was read, including filtered items. */
  readonly #positions: Map<string, number>
  /** The token of the last item returned, initially that of the start. */
  #token: string
  /** The next entry of the log, or null while pages are read from storage. */
  #next: number | null = null
  /** Waits until the log has changed since it was last read. */
  #news = Effect.void
  /** The network of the last page, for round-robin reading. */
  #lastNetwork = ""
  /** The restored networks that the positions were last checked against. */
  #restored: ReadonlyArray<FeedState> | null = null
  /** The networks of a confined subscriber, as they were when it last pulled. */
  #networks: ReadonlySet<string> | undefined
  readonly #checkpointsAfter: number | null
  readonly #checkpointsSeen = new Map<string, number>()

  constructor(shared: Shared, filter: ItemFilter, accepted: Acceptance, page: number) {
    this.#log = shared.log
    this.#shared = shared
    this.#filter = filter
    this.#page = page
    this.#pageSize = new PageSize(page, sizeOf)
    this.#positions = new Map(accepted.positions)
    this.#token = accepted.token
    this.#checkpointsAfter = accepted.checkpointsAfter
  }

  /** The next items, at least one; waits until there are some. */
  readonly pull: Effect.Effect<NonEmptyReadonlyArray<FeedItem>, StalePosition | StorageError> = Effect.gen(
    { self: this },
    function* () {
      const { confinement } = this.#filter
      while (true) {
        const news = this.#news
        if (this.#next === this.#log.end) yield* news
        yield* awaitSlice
        this.#news = (this.#checkpointsAfter === null ? this.#log.grown : this.#log.changed).next
        if (this.#restored !== this.#log.restored) {
          this.#restored = this.#log.restored
          const stale = stalenessWithResets(this.#positions, this.#filter, visibleTo(confinement, this.#restored))
          if (stale !== null) return yield* stale
        }
        if (this.#filter.selects !== undefined) yield* this.#shared.loadRevisions
        if (confinement !== undefined) this.#followNetworks(confinement.networks)
        this.#join()
        const items =
          this.#next === null ? yield* this.#shared.withStorage(this.#pageFromStorage()) : this.#takeFromLog(this.#next)
        this.#addCheckpoints(items)
        if (isArrayNonEmpty(items)) return items
      }
    },
  )

  #concerns(network: string): boolean {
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
      if (this.#concerns(network) && (this.#positions.get(network) ?? 0) < floor) return
    this.#next = this.#log.start
  }

  #takeFromLog(from: number): Array<FeedItem> {
    const items: Array<FeedItem> = []
    let next = from
    for (let size = 0; next < this.#log.end && items.length < this.#page && size < STEP_SIZE; next++) {
      const item = this.#log.at(next)
      const taken = items.length
      this.#take(item, items)
      if (items.length > taken) size += sizeOf(item.stored)
    }
    this.#next = next
    return items
  }

  #advance(network: string, position: number): void {
    this.#positions.set(network, position)
    // Most subscribers have only this position, and need no lookup for each item.
    if (this.#positions.size === 1) return
    const waiver = waiverOf(network)
    if (position >= (this.#positions.get(waiver) ?? Infinity)) this.#positions.delete(waiver)
  }

  /** Advances past an item, and adds it to `items` if it is new and passes the filter. */
  #take(item: SharedItem, items: Array<FeedItem>): void {
    const { network, position } = item.stored
    if (!this.#concerns(network) || position <= (this.#positions.get(network) ?? 0)) return
    this.#advance(network, position)
    if (!wouldShow(this.#filter, network, item.stored)) return
    if (this.#filter.network === undefined) this.#token = this.#shared.tokens.encode(this.#positions, position)
    else if (this.#positions.size === 1) this.#token = item.token ??= encodePosition(this.#filter, this.#positions)
    else this.#token = encodePosition(this.#filter, this.#positions)
    items.push(item.show(this.#token))
  }

  /** One page of the network whose turn it is. */
  #pageFromStorage = Effect.fnUntraced({ self: this }, function* (this: Subscription) {
    yield* awaitSpareSlice
    const storage = yield* Storage
    const items: Array<FeedItem> = []
    const network = this.#nextLagging()
    if (network === undefined) return items
    this.#lastNetwork = network
    const { generation } = this.#log
    const upTo = this.#log.read.get(network)!
    const owed = owedAfter(this.#positions, this.#filter, network)
    const { monitor, kinds } = this.#filter
    if (kinds.length > 0) {
      const { limit } = this.#pageSize
      const page = yield* this.#shared.pages.read({
        network,
        kinds,
        after: this.#positions.get(network) ?? 0,
        upTo,
        limit,
        ...(monitor === undefined ? {} : { monitor }),
      })
      if (owed !== undefined) {
        // Checked after reading the page, so that a concurrent trim cannot go unnoticed.
        const states = yield* storage.feedStates(network, new Map([[network, owed]]))
        const stale = stalenessWithResets(this.#positions, this.#filter, states)
        if (stale !== null) return yield* stale
      }
      // After a failover, the items that seem to be missing have other positions.
      if (generation !== generationsOf(storage).generation) return items
      this.#pageSize.adaptTo(page.map((item) => item.stored))
      yield* awaitSlice
      for (const item of page) this.#take(item, items)
      if (page.length === limit) return items
    }
    this.#advance(network, upTo)
    return items
  })

  /** The next network, round robin by id, that this subscriber has not read to the end. */
  #nextLagging(): string | undefined {
    const lagging = Array.from(this.#log.read)
      .filter(([network, upTo]) => this.#concerns(network) && (this.#positions.get(network) ?? 0) < upTo)
      .map(([network]) => network)
      .toSorted()
    return lagging.find((network) => network > this.#lastNetwork) ?? lagging[0]
  }

  /** Adds each network's newest checkpoint once, after all the items before it. */
  #addCheckpoints(items: Array<FeedItem>): void {
    if (this.#checkpointsAfter === null) return
    for (const [network, { view, after, version }] of this.#log.checkpoints) {
      if (!this.#concerns(network) || version <= (this.#checkpointsSeen.get(network) ?? this.#checkpointsAfter))
        continue
      if ((this.#positions.get(network) ?? 0) < after) continue
      this.#checkpointsSeen.set(network, version)
      items.push({ _tag: "CheckpointAdvanced", position: this.#token, network, checkpoint: view })
    }
  }
}
