/* Gives one subscriber the items that its `FeedReader` finds, each with its position, and the checkpoints between them. */
import { Effect } from "effect"
import { isArrayNonEmpty, type NonEmptyReadonlyArray } from "effect/Array"
import type { StorageError } from "../../storage/error.ts"
import type { StalePosition } from "../../definitions/error.ts"
import { FeedReader, type SharedFeed } from "./feed-reader.ts"
import type { FeedItem } from "./item.ts"
import type { ItemFilter } from "./item-filter.ts"
import type { LiveLog } from "./live-log.ts"
import { encodePosition, type Positions } from "./position.ts"
import type { RecentTokens } from "./recent-tokens.ts"
import { awaitSlice } from "./time-slices.ts"
import type { SharedItem } from "./view.ts"

/** Where a subscription starts, fixed at the time it was opened. */
export interface Acceptance {
  readonly positions: Positions
  readonly token: string
  /** Checkpoint advances with a higher version are shown; null shows none. */
  readonly checkpointsAfter: number | null
}

/** One subscriber of `feed.open`. */
export class Subscription {
  readonly #log: LiveLog
  readonly #tokens: RecentTokens
  readonly #filter: ItemFilter
  readonly #reader: FeedReader
  /** The items of the pull that is under way. */
  #items: Array<FeedItem> = []
  /** The token of the last item returned, initially that of the start. */
  #token: string
  /** Waits until the log has changed since it was last read. */
  #news = Effect.void
  readonly #checkpointsAfter: number | null
  readonly #checkpointsSeen = new Map<string, number>()

  constructor(shared: SharedFeed & { readonly tokens: RecentTokens }, filter: ItemFilter, accepted: Acceptance) {
    this.#log = shared.log
    this.#tokens = shared.tokens
    this.#filter = filter
    this.#reader = new FeedReader(shared, filter, accepted.positions, (item) => this.#show(item))
    this.#token = accepted.token
    this.#checkpointsAfter = accepted.checkpointsAfter
  }

  /** How far each network was read. */
  get positions(): Positions {
    return this.#reader.positions
  }

  /** The next items, at least one; waits until there are some. */
  readonly pull: Effect.Effect<NonEmptyReadonlyArray<FeedItem>, StalePosition | StorageError> = Effect.gen(
    { self: this },
    function* () {
      while (true) {
        if (this.#reader.isAtEnd) yield* this.#news
        yield* awaitSlice
        this.#news = (this.#checkpointsAfter === null ? this.#log.grown : this.#log.changed).next
        yield* this.#reader.read
        this.#addCheckpoints()
        const items = this.#items
        if (!isArrayNonEmpty(items)) continue
        this.#items = []
        return items
      }
    },
  )

  #show(item: SharedItem): void {
    const { positions } = this.#reader
    if (this.#filter.network === undefined) this.#token = this.#tokens.encode(positions, item.stored.position)
    else if (positions.size === 1) this.#token = item.token ??= encodePosition(this.#filter, positions)
    else this.#token = encodePosition(this.#filter, positions)
    this.#items.push(item.show(this.#token))
  }

  /** Adds each network's newest checkpoint once, after all the items before it. */
  #addCheckpoints(): void {
    if (this.#checkpointsAfter === null) return
    for (const [network, { view, after, version }] of this.#log.checkpoints) {
      if (!this.#reader.concerns(network) || version <= (this.#checkpointsSeen.get(network) ?? this.#checkpointsAfter))
        continue
      if ((this.positions.get(network) ?? 0) < after) continue
      this.#checkpointsSeen.set(network, version)
      this.#items.push({ _tag: "CheckpointAdvanced", position: this.#token, network, checkpoint: view })
    }
  }
}
