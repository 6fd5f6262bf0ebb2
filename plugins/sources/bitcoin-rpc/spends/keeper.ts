/*
 * Keeps the book of a run. Only the scan of a node runs beside the follower. All else happens between two batches, so
 * that no batch is read with one book and stored with another.
 */
import { Clock, Effect, type Fiber, Result, type Scope } from "effect"
import type { Cursor, InterestSet, SourceBatch, SourceRun } from "../../../../core/plugin/index.ts"
import { backoff, formatCount, nextOf, noAnswers } from "../../../../core/plugin/index.ts"
import { type BlockChain, lateBatchOf } from "../../../shared/blocks/chain.ts"
import type { Selector } from "../selector.ts"
import { CoinBook } from "./book.ts"
import { SpendFinder, type SpendingBlock } from "./finder.ts"
import type { Lookups, Unspent } from "./lookups.ts"
import type { Spender } from "./watched.ts"

const RECORDS_AT_ONCE = 5000

/** The most addresses in one scan. They make a request of at most 8 MB, and a node takes 32. */
const ADDRESSES_AT_ONCE = 100_000

/** A scan that ends within this time is not worth a warning. */
const QUIET_MS = 3000

const RETRY = { firstMs: 500, longestMs: 600_000 }

const warningOf = (addresses: number, failure: string | null): string => {
  const coins = `the older coins of ${formatCount(addresses)} address${addresses === 1 ? "" : "es"}`
  return failure === null
    ? `a node is searching for ${coins} with scantxoutset, which takes minutes; their spends may come late`
    : `no node gives ${coins} (${failure}); retrying. Unless a node has txindex, a spend of one causes an error instead of a match. Add a node that allows scantxoutset to urls`
}

export class BookKeeper {
  /** The chain that the follower reads. It gets `run` too, which stores the book's changes with each batch. */
  readonly chain: BlockChain<Selector>
  readonly run: SourceRun<Selector>
  readonly #given: SourceRun<Selector>
  readonly #lookups: Lookups
  readonly #scope: Scope.Scope
  readonly #book: CoinBook
  readonly #finder: SpendFinder
  #cursor: Cursor
  #spenders: ReadonlyArray<Spender> | null = null
  #lastRead: ReadonlyArray<SpendingBlock> = []
  /** The watched addresses that no scan has answered for. */
  #unscanned = new Set<string>()
  /** The scan that is running. Its result is null if no scan is needed. */
  #scan: { readonly began: number; readonly fiber: Fiber.Fiber<Result.Result<Unspent | null, string>> } | null = null
  /** The results of scans of unspent coins that were made at a block which is not read yet. */
  readonly #ahead = new Set<Unspent>()
  #failure: { readonly reason: string; readonly count: number } | null = null
  #nextScanAt = 0
  #reported: ReadonlyArray<unknown> = []

  constructor(lookups: Lookups, run: SourceRun<Selector>, scope: Scope.Scope) {
    this.#given = run
    this.#lookups = lookups
    this.#scope = scope
    this.#cursor = run.resume.cursor
    this.#book = new CoinBook(run.resume.records, nextOf(this.#cursor))
    this.#finder = new SpendFinder(lookups, this.#book, run.answers ?? noAnswers)
    this.chain = this.#finder.chain((blocks) => (this.#lastRead = blocks))
    this.run = {
      ...run,
      interests: Effect.tap(run.interests, (interests) => this.#prepare(interests)),
      emit: (batch) => Effect.suspend(() => run.emit(this.#withRecords(batch))),
    }
  }

  #withRecords(batch: SourceBatch): SourceBatch {
    const book = this.#book
    const emitted = new Set(batch.resume.map(({ hash }) => hash))
    for (const { hash, primary, created, spends } of this.#lastRead) {
      if (!emitted.has(hash)) continue
      for (const coin of created) if (book.tracks(coin.address)) book.add(coin, primary)
      for (const { coin } of spends) if (book.tracks(coin.address)) book.spend(coin, primary)
    }
    const changes = book.takeChanges()
    this.#lastRead = []
    this.#cursor = batch.upTo
    // Stored after this batch, which a crash may cut short.
    book.prune(batch.upTo.primary - this.#given.resume.depth)
    return { ...batch, ...changes }
  }

  /**
   * Brings the book up to date at each poll, before blocks are read. What fails for want of a node is done at the next
   * poll.
   */
  readonly #prepare = Effect.fnUntraced(function* (this: BookKeeper, interests: InterestSet<Selector>) {
    const { watched } = this.#lookups
    const spenders = yield* watched.spendersOf(interests)
    if (this.#spenders === null && spenders.length > 0) yield* watched.learn(this.#book.tracked)
    if (spenders !== this.#spenders) this.#watch(spenders)
    yield* Effect.ignore(this.#takeScan(interests))
    yield* Effect.ignore(this.#confirmScans())
    yield* this.#startScan()
    yield* this.#report()
    const empty = { events: [], upTo: this.#cursor, resume: [], interests: interests.version }
    while (this.#book.hasChanges) yield* this.#given.emit({ ...empty, ...this.#book.takeChanges(RECORDS_AT_ONCE) })
  })

  #watch(spenders: ReadonlyArray<Spender>): void {
    this.#spenders = spenders
    const next = nextOf(this.#cursor)
    const wanted = spenders.flatMap(({ addresses, watches }) =>
      addresses.filter((address) => watches(address, next) || watches(address, Number.MAX_SAFE_INTEGER)),
    )
    this.#book.watch(new Set(wanted), next)
    if (spenders.length === 0) {
      // From here on, blocks are not searched for coins.
      this.#book.prune(Infinity)
      this.#ahead.clear()
    }
    const answered = new Set([...this.#ahead].flatMap(({ addresses }) => addresses))
    this.#unscanned = new Set(wanted.filter((address) => !this.#book.isScanned(address) && !answered.has(address)))
  }

  readonly #startScan = Effect.fnUntraced(function* (this: BookKeeper) {
    const lookups = this.#lookups
    const began = yield* Clock.currentTimeMillis
    if (this.#scan !== null || this.#unscanned.size === 0 || lookups.hasPrevouts || began < this.#nextScanAt) return
    const addresses = this.#unscanned.values().take(ADDRESSES_AT_ONCE).toArray()
    const scan = lookups.reader.tips.with(0, Effect.succeed).pipe(
      Effect.flatMap(({ bestblockhash }) => lookups.prevouts(bestblockhash)),
      Effect.mapError(({ reason }) => reason),
      Effect.flatMap(() => (lookups.hasPrevouts ? Effect.succeed(null) : lookups.unspent(addresses))),
    )
    this.#scan = { began, fiber: yield* Effect.forkIn(Effect.result(scan), this.#scope) }
  })

  readonly #takeScan = Effect.fnUntraced(function* (this: BookKeeper, interests: InterestSet<Selector>) {
    const exit = this.#scan?.fiber.pollUnsafe()
    if (exit === undefined) return
    const result = yield* exit
    const now = yield* Clock.currentTimeMillis
    if (Result.isFailure(result)) {
      this.#failure = { reason: result.failure, count: (this.#failure?.count ?? 0) + 1 }
      this.#nextScanAt = now + backoff(RETRY.firstMs, RETRY.longestMs, this.#failure.count)
    } else {
      if (result.success !== null) yield* this.#addScanned(result.success, interests)
      this.#failure = null
      // The node rests as long as it has worked, even if a list changes all the time.
      this.#nextScanAt = now + (now - this.#scan!.began)
    }
    this.#scan = null
  })

  /** Adds the coins, and emits the spends of them in the blocks that were read while the node scanned. */
  readonly #addScanned = Effect.fnUntraced(function* (
    this: BookKeeper,
    scan: Unspent,
    interests: InterestSet<Selector>,
  ) {
    const book = this.#book
    const coins = scan.coins.filter(({ address }) => book.tracks(address))
    for (const coin of coins) book.add(coin)
    const unspent = new Set(coins.map(({ outpoint }) => outpoint).filter((outpoint) => !book.isSpent(outpoint)))
    const last = this.#cursor.primary
    // A node that is further behind than this must scan again anyway.
    let next = Math.max(scan.primary, last - this.#given.resume.depth) + 1
    while (unspent.size > 0 && next <= last) {
      const blocks = yield* this.#finder.read(next, last, interests)
      if (blocks.length === 0) return
      const events = blocks.flatMap(({ spendEvents }) => spendEvents).filter(({ coin }) => unspent.has(coin.outpoint))
      if (events.length > 0) yield* this.#given.late(lateBatchOf(blocks, events, interests.version))
      for (const { primary, spends } of blocks)
        for (const { coin } of spends) if (unspent.has(coin.outpoint)) book.spend(coin, primary)
      next += blocks.length
    }
    this.#ahead.add(scan)
    this.#watch(this.#spenders!)
  })

  /** Accepts the scans whose block has been read. A scan that was made on another fork is made again. */
  readonly #confirmScans = Effect.fnUntraced(function* (this: BookKeeper) {
    for (const scan of this.#ahead) {
      if (scan.primary >= nextOf(this.#cursor)) continue
      const { hash } = yield* this.chain.blockAt(scan.primary)
      if (hash === scan.hash) for (const address of scan.addresses) this.#book.noteScan(address, scan.primary)
      this.#ahead.delete(scan)
      this.#watch(this.#spenders!)
    }
  })

  readonly #report = Effect.fnUntraced(function* (this: BookKeeper) {
    const isSlow = this.#scan !== null && (yield* Clock.currentTimeMillis) - this.#scan.began > QUIET_MS
    const failure = this.#failure?.reason ?? null
    const isDue = !this.#lookups.hasPrevouts && (isSlow || failure !== null)
    const state = [this.#unscanned, failure, isDue]
    if (state.every((part, i) => part === this.#reported[i])) return
    this.#reported = state
    for (const { interest, addresses } of this.#spenders!) {
      const count = isDue ? addresses.filter((address) => this.#unscanned.has(address)).length : 0
      const problem = count === 0 ? null : warningOf(count, failure)
      yield* this.#given.report?.({ interest, subject: "older coins", level: "warning", problem }) ?? Effect.void
    }
  })
}
