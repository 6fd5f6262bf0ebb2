import { Effect } from "effect"
import type { FeedState, StoredFeedItem } from "../../storage/feed-item.ts"
import type { Advance } from "./hub.ts"
import { sizeOf } from "./page-size.ts"
import { Signal } from "../../base/signal.ts"
import { SharedItem } from "./view.ts"

/** The limit of the total payload size, in UTF-16 code units. */
const SIZE_LIMIT = 8 * 1024 * 1024

/**
 * A ring buffer of the newest feed items of all networks, bounded by count and size. Entries are numbered from 0, and
 * it holds those from `start` up to but excluding `end`.
 *
 * For each network it holds every item after its floor, up to its `read` position. A subscriber that has reached every
 * floor can therefore continue at `start` and skip what it has already seen.
 */
export class LiveLog {
  /** How far each network was read. */
  readonly read = new Map<string, number>()
  /** The position of each network's newest evicted item. An absent network counts as 0. */
  readonly floors = new Map<string, number>()
  /** Each network's newest checkpoint whose items have all been read. */
  readonly checkpoints = new Map<string, Advance>()
  /** Notified of new items. */
  readonly grown = new Signal()
  /** Notified of new items and checkpoints. */
  readonly changed = new Signal()
  /** The number of open subscriptions. With none, nothing needs to be read. */
  subscribers = 0
  /** The generation in which its positions are numbered. */
  generation = 0
  /** The networks of a restored database, without their trims. Replaced when their restores change. */
  restored: ReadonlyArray<FeedState> = []

  /** Counts as a subscriber until the scope closes. */
  readonly subscribed = Effect.acquireRelease(
    Effect.sync(() => this.subscribers++),
    () => Effect.sync(() => this.subscribers--),
  )

  readonly #capacity: number
  readonly #ring: Array<SharedItem | undefined>
  #start = 0
  #end = 0
  #size = 0

  constructor(capacity: number) {
    this.#capacity = capacity
    this.#ring = Array.from({ length: capacity })
  }

  get start(): number {
    return this.#start
  }

  get end(): number {
    return this.#end
  }

  at(index: number): SharedItem {
    return this.#ring[index % this.#capacity]!
  }

  /** Appends a network's next items and marks it as read up to `upTo`. */
  append(network: string, items: ReadonlyArray<StoredFeedItem>, upTo: number): void {
    for (const item of items) {
      if (this.#end - this.#start === this.#capacity) this.#evict()
      this.#ring[this.#end % this.#capacity] = new SharedItem(item)
      this.#end++
      this.#size += sizeOf(item)
      while (this.#size > SIZE_LIMIT) this.#evict()
    }
    this.read.set(network, upTo)
  }

  /** Evicts all entries and marks the networks as read up to these positions. */
  skipTo(positions: ReadonlyMap<string, number>): void {
    while (this.#start < this.#end) this.#evict()
    for (const [network, position] of positions) {
      this.read.set(network, position)
      this.floors.set(network, position)
    }
  }

  /** Marks a network as read up to a position, without its items. Every subscriber must then check the floors again. */
  skipOver(network: string, upTo: number): void {
    this.skipTo(new Map([[network, upTo]]))
    this.#start = ++this.#end
  }

  #evict(): void {
    const slot = this.#start % this.#capacity
    const { stored } = this.#ring[slot]!
    this.#ring[slot] = undefined
    this.#start++
    this.#size -= sizeOf(stored)
    this.floors.set(stored.network, stored.position)
  }
}
