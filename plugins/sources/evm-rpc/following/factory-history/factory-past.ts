import { Clock, Effect, Result, type Scope } from "effect"
import type { Anchor, Cursor, Decoding, SourceBatch, SourceRefused } from "../../../../../core/plugin/index.ts"
import { compareCursors, minCursor, nextOf, startOf } from "../../../../../core/plugin/index.ts"
import { waitAfter } from "../../../../shared/json-rpc/index.ts"
import { NEAR_BATCH } from "../../config.ts"
import { deepBatch, nearBatch } from "../../reading/batches.ts"
import { chainChanged } from "../../reading/block-reads.ts"
import type { Chain } from "../../reading/chain.ts"
import { RangesAhead } from "../../reading/ranges-ahead.ts"
import { announcedBy, reportUndecodableCreations } from "../../routing/creations.ts"
import { Factories } from "../../routing/factories.ts"
import { MAX_FILTER_ENTRIES } from "../../routing/log-filter.ts"
import { Routing } from "../../routing/routing.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { WatchedFactory } from "../../selectors/factory.ts"
import { positionOf } from "../../wire/logs.ts"

/** Ranges that are read between two polls of the head. */
const RANGES = 8

/** More failures in a row are an error of the monitor, not a wait. */
const SILENT_FAILURES = 3

/** Why the last piece of a factory's past could not be read, and when it is tried again. */
interface Failure {
  readonly reason: string
  readonly count: number
  readonly again: number
}

type Reach = Pick<Extent, "deepEnd" | "hashOf" | "report">

/**
 * Finds the contracts that factories created before the run's cursor, one piece at a time. A factory is done when its
 * scan reaches the cursor, which does not move while a piece is read.
 */
export class FactoryPast {
  readonly #chain: Chain
  readonly #factories: Factories
  readonly #networkStart: Cursor
  readonly #failures = new Map<string, Failure>()
  #end = 0

  constructor(chain: Chain, factories: Factories, networkStart: Cursor) {
    this.#chain = chain
    this.#factories = factories
    this.#networkStart = networkStart
  }

  /** Whether the past of every factory in use is known. */
  get isKnown(): boolean {
    return this.#factories.unknown.length === 0
  }

  /** The progress of the scan, as shown to the user; null when it is done. */
  get error(): string | null {
    const [factory] = this.#factories.unknown
    return factory === undefined ? null : this.#progressOf(factory)
  }

  /** The progress of a scan that keeps failing; null if none does. */
  get failure(): string | null {
    const failing = this.#factories.unknown.find(({ key }) => (this.#failures.get(key)?.count ?? 0) > SILENT_FAILURES)
    return failing === undefined ? null : this.#progressOf(failing)
  }

  /** The lists that have a factory whose past is not known, with the progress of its scan. */
  get searching(): ReadonlyMap<string, string> {
    const progress = new Map<string, string>()
    for (const factory of this.#factories.unknown)
      for (const list of this.#factories.listsOf(factory))
        if (!progress.has(list)) progress.set(list, this.#progressOf(factory))
    return progress
  }

  #progressOf(factory: WatchedFactory): string {
    const { scanned } = this.#factories.of(factory)
    const at = scanned === null ? "" : `, read up to ${scanned}`
    const failure = this.#failures.get(factory.key)
    const why = failure === undefined ? "" : `: ${failure.reason}`
    return `searching for the contracts that the factory ${factory.addresses.join(", ")} made in blocks ${this.#startOf(factory)} to ${this.#end}${at}${why}`
  }

  /** Replaces the reasons of pending interests with the current progress. */
  explain(pending: ReadonlyMap<string, string> = new Map()): ReadonlyMap<string, string> {
    const { error } = this
    return error === null || pending.size === 0 ? pending : new Map([...pending.keys()].map((id) => [id, error]))
  }

  /** Starts following each factory whose scan has reached the cursor. */
  followScanned(cursor: Cursor): void {
    for (const factory of this.#factories.unknown) {
      const children = this.#factories.of(factory)
      const start = startOf(this.#startOf(factory))
      const known = Math.max(start.primary, children.scanned ?? -1)
      if (known < nextOf(cursor) - 1) continue
      // A rewind to before `since` removes children that the run would not find again, so it must restart the scan.
      const since = compareCursors(start, this.#networkStart) < 0 ? this.#networkStart : start
      this.#factories.follow(children, minCursor(since, cursor))
    }
  }

  /**
   * Reads the next piece of an unfinished scan and returns its anchors; null if nothing can be read now. A failed piece
   * is retried later and does not delay other monitors.
   */
  readonly read = Effect.fnUntraced(function* (
    this: FactoryPast,
    cursor: Cursor,
    reach: Reach,
  ): Effect.fn.Return<ReadonlyArray<Anchor> | null, SourceRefused> {
    const now = yield* Clock.currentTimeMillis
    const factory = this.#factories.unknown.find(({ key }) => (this.#failures.get(key)?.again ?? 0) <= now)
    if (factory === undefined) return null
    const { key } = factory
    const { scanned } = this.#factories.of(factory)
    const group = this.#groupOf(factory)
    const result = yield* Effect.result(this.readOf(factory, cursor, reach))
    if (Result.isSuccess(result)) {
      for (const one of group) this.#failures.delete(one.key)
      return result.success
    }
    const { failure } = result
    if (failure._tag === "SourceRefused") return yield* failure
    const count = (this.#failures.get(key)?.count ?? 0) + 1
    const again = now + waitAfter(count, failure.retryAfterMs)
    for (const one of group) this.#failures.set(one.key, { reason: failure.reason, count, again })
    return this.#factories.of(factory).scanned === scanned ? null : []
  })

  /** Reads the next piece of the past of a factory. */
  readonly readOf = Effect.fnUntraced(function* (
    this: FactoryPast,
    factory: WatchedFactory,
    cursor: Cursor,
    reach: Reach,
  ): Effect.fn.Return<ReadonlyArray<Anchor>, RpcFailure | SourceRefused> {
    const { range } = yield* this.#chain.nodes.preferred
    this.#end = nextOf(cursor) - 1
    const extent = { ...reach, start: this.#startOf(factory), end: this.#end, blocks: range.blocks * RANGES }
    const anchors = yield* readPast(this.#chain, this.#factories, this.#groupOf(factory), extent)
    this.followScanned(cursor)
    return anchors
  })

  /** The factories of a list share their requests while their scans are equally far. */
  #groupOf(factory: WatchedFactory): ReadonlyArray<WatchedFactory> {
    if (factory.list === null) return [factory]
    const { key, list, start } = factory
    const { scanned } = this.#factories.of(factory)
    const others = this.#factories.unknown.filter(
      (one) =>
        one.key !== key && one.list === list && one.start === start && this.#factories.of(one).scanned === scanned,
    )
    return [factory, ...others].slice(0, MAX_FILTER_ENTRIES)
  }

  #startOf({ start }: WatchedFactory): number {
    return start ?? nextOf(this.#networkStart)
  }
}

/** The bounds of a factory scan, and whom it tells of problems. */
interface Extent {
  /** The first block. */
  readonly start: number
  /** The last block. */
  readonly end: number
  /** The last block that no reorg is expected to reach. */
  readonly deepEnd: number
  /** The most blocks per piece. */
  readonly blocks: number
  /** The hash that a block is known to have. */
  readonly hashOf: (block: number) => string | undefined
  /** Takes whether the announcements of a factory decode. Its `interest` is the factory's key. */
  readonly report?: (decoding: Decoding) => Effect.Effect<void>
}

/**
 * Reads the next piece of the past of factories whose scans are equally far, and adds the children that it finds. Returns
 * the hashes of the blocks that a reorg may reach. Children found before a failure are kept.
 */
const readPast = Effect.fnUntraced(function* (
  chain: Chain,
  factories: Factories,
  group: ReadonlyArray<WatchedFactory>,
  extent: Extent,
): Effect.fn.Return<ReadonlyArray<Anchor>, RpcFailure | SourceRefused, Scope.Scope> {
  const byKey = new Map(group.map((factory) => [factory.key, { factory, children: factories.of(factory) }]))
  const routing = new Routing(
    0,
    group.map(({ key, addresses, event }) => ({
      id: key,
      watched: { kind: "event", addresses, factory: null, events: [event] },
    })),
    new Factories(),
    [],
  )
  const from = Math.max(extent.start, (factories.of(group[0]!).scanned ?? -1) + 1)
  if (from > extent.end) return []
  const factoryAddresses = group.flatMap(({ addresses }) => addresses)
  const take = Effect.fnUntraced(function* (batch: SourceBatch) {
    const { events, upTo, decoding = [] } = batch
    // These blocks are not read again, so their problems must be stored before the scan's progress is.
    if (extent.report !== undefined) yield* Effect.forEach(decoding, extent.report)
    // A log whose arguments are indexed differently is not among the events. The batch has only counted it.
    let undecodable = batch.undecodable ?? 0
    for (const event of events) {
      for (const key of event.interests) {
        const { factory, children } = byKey.get(key)!
        const announced = announcedBy(factory, () => event.fields())
        if (announced === null) undecodable++
        else factories.addPast(children, { ...announced, transaction: null, ...positionOf(event.cursor) })
      }
    }
    for (const { children } of byKey.values()) factories.scannedTo(children, upTo.primary)
    yield* reportUndecodableCreations(undecodable, factoryAddresses)
  })
  if (from > extent.deepEnd) {
    const { batch } = yield* readNear(
      chain,
      routing,
      { from, to: Math.min(extent.end, from + NEAR_BATCH - 1) },
      extent.hashOf,
    )
    yield* take(batch)
    return batch.resume
  }
  const to = Math.min(extent.end, extent.deepEnd, from + extent.blocks - 1)
  const ahead = new RangesAhead(chain, yield* Effect.scope)
  for (let at = from; at <= to;) {
    const read = yield* ahead.next({ from: at, to }, Effect.succeed(routing))
    const { batch } = yield* deepBatch(chain, read, at, startOf(at), Infinity, [])
    yield* take(batch)
    at = batch.upTo.primary + 1
  }
  return []
}, Effect.scoped)

/** Reads blocks that a reorg may reach, and checks them against the known hashes. */
const readNear = Effect.fnUntraced(function* (
  chain: Chain,
  routing: Routing,
  { from, to }: { readonly from: number; readonly to: number },
  hashOf: Extent["hashOf"],
) {
  const headers = yield* chain.headers(from, to)
  const other = headers.find(({ number, hash }) => (hashOf(number) ?? hash) !== hash)
  if (other !== undefined) return yield* chainChanged(`block ${other.number} is not the one that was read`)
  return yield* nearBatch(chain, headers, routing, startOf(from))
})
