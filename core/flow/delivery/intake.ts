/*
 * Feeds a sink's worker from the database and the pipeline, without holding a whole backlog in memory.
 *
 * It first reads the stored backlog. Then `readBack` completes and the pipeline hands it rows, unless the buffer is durable,
 * in which case it keeps reading. After `end` it reads no more, and after `close` it is empty.
 *
 * Invariants:
 * - Every row here is also stored, so dropping it loses nothing.
 * - The end of a page never cuts a stored digest in two.
 * - A requeued row that is already queued, or that a later page will bring, is not added again.
 */
import { Effect, Latch } from "effect"
import type { DeliveryRow } from "../../storage/storage.ts"
import { LookAhead } from "./look-ahead.ts"
import { MAX_BACKLOG, toUnits, type Unit } from "./unit.ts"
import { byUrgency, type UrgencyOf, urgencyOfUnit } from "./urgency.ts"
import type { WorkItem } from "./work-item.ts"

/** Rows per database read. */
const PAGE = 256

/** Rows held in memory. Beyond this, `hand` waits. */
const CAPACITY = 1024

const bytesOf = ({ items }: Unit): number => {
  let bytes = 0
  for (const { row } of items) bytes += row.payload.length
  return bytes
}

/** Reads the undelivered rows after a `seq`, in order. */
export type ReadBacklog<E> = (page: {
  readonly afterSeq: number
  readonly limit: number
  /** Only these rows. */
  readonly among?: ReadonlyArray<number>
}) => Effect.Effect<ReadonlyArray<DeliveryRow>, E>

/**
 * A worker's queue of units, in `seq` order: first the stored backlog, read page by page, then the rows that are
 * enqueued. For a durable buffer it *pulls*: all rows come from the database, so the pipeline never waits for it.
 * Only `promote` changes the order.
 */
export class Intake<E> {
  readonly #read: ReadBacklog<E>
  readonly #toItem: (row: DeliveryRow) => WorkItem
  #units: Array<Unit> = []
  #rows = 0
  #bytes = 0
  readonly #holdsBacklog: () => boolean
  /** The rows that were read without their payloads. They follow the units in memory, and precede the unread rows. */
  readonly #ahead = new LookAhead()
  /** Requeued rows, which are taken first. */
  #again: Array<WorkItem> = []
  /** The `seq` of the last row that was read or enqueued. */
  #position = 0
  /** The end of the last page, starting at a digest that may continue on the next page. */
  #partialDigest: ReadonlyArray<WorkItem> = []
  #unread: boolean
  readonly #pulls: boolean
  #ended = false
  #closed = false
  readonly #arrived = Latch.makeUnsafe(false)
  readonly #hasCapacity = Latch.makeUnsafe(true)
  readonly #readBack: Latch.Latch

  /**
   * @param rows `enqueued`: none are read from the database; `backlog`: only the stored backlog is; `pulled`: all are
   * @param holdsBacklog whether it must hold all that one attempt of `deliverMany` may be offered
   */
  constructor(
    read: ReadBacklog<E>,
    rows: "enqueued" | "backlog" | "pulled",
    toItem: (row: DeliveryRow) => WorkItem,
    holdsBacklog: () => boolean,
  ) {
    this.#holdsBacklog = holdsBacklog
    this.#read = read
    this.#toItem = toItem
    this.#pulls = rows === "pulled"
    this.#unread = rows !== "enqueued"
    this.#readBack = Latch.makeUnsafe(rows !== "backlog")
  }

  /** Whether there is nothing to take, in memory or (as far as is known) in the database. */
  get isEmpty(): boolean {
    return this.#rows === 0 && this.#again.length === 0 && ((!this.#unread && this.#ahead.isEmpty) || this.#ended)
  }

  get capacity(): number {
    return CAPACITY
  }

  get #isFull(): boolean {
    if (this.#rows < CAPACITY) return false
    return !this.#holdsBacklog() || this.#rows >= MAX_BACKLOG.rows || this.#bytes >= MAX_BACKLOG.bytes
  }

  get pulls(): boolean {
    return this.#pulls
  }

  /** Whether no rows follow those in memory. */
  get isEnded(): boolean {
    return this.#ended
  }

  /**
   * Completes when the stored backlog has been read, so that new rows can be enqueued in order. Immediate if it pulls.
   */
  get readBack(): Effect.Effect<void> {
    return this.#readBack.await
  }

  /** Signals that there are new rows to pull. */
  wake(): void {
    this.#unread = true
    this.#arrived.openUnsafe()
  }

  /** Enqueues rows in `seq` order. Waits while the queue is full. */
  hand(items: ReadonlyArray<WorkItem>): Effect.Effect<void> {
    return this.#handUnits(toUnits(items), 0)
  }

  #handUnits(units: ReadonlyArray<Unit>, from: number): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.#closed) return Effect.void
      let next = from
      while (next < units.length && !this.#isFull) {
        const unit = units[next++]!
        this.#push(unit)
        this.#position = Math.max(this.#position, unit.items.at(-1)!.row.seq)
      }
      // The worker resumes at once, so wake it only after all units that fit are queued.
      if (next > from) this.#arrived.openUnsafe()
      if (next === units.length) return Effect.void
      if (this.#isFull) this.#hasCapacity.closeUnsafe()
      return Effect.andThen(this.#hasCapacity.await, () => this.#handUnits(units, next))
    })
  }

  /** Requeues earlier rows. It never waits, because they are few and small. */
  handAgain(items: ReadonlyArray<WorkItem>): void {
    if (this.#closed) return
    this.#again.push(...items)
    this.#arrived.openUnsafe()
  }

  /** Signals that no more rows follow. */
  end(): void {
    this.#ended = true
    this.#arrived.openUnsafe()
  }

  /** Drops the queued rows, which stay undelivered in the database, and releases all waiting fibers. */
  close(): void {
    this.#closed = true
    this.#units = []
    this.#ahead.drop(Infinity)
    this.#rows = 0
    this.#bytes = 0
    this.#again = []
    this.#hasCapacity.openUnsafe()
    this.#readBack.openUnsafe()
  }

  /** Completes when there may be something to take, or after `end`. */
  get arrival(): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (!this.isEmpty || this.#ended) return Effect.void
      this.#arrived.closeUnsafe()
      return this.#arrived.await
    })
  }

  /**
   * Reads from the database. If it pulls, it reads a page whenever memory is empty. Otherwise it reads as much of the
   * backlog as fits, because the pipeline waits for that.
   */
  fill(): Effect.Effect<void, E> {
    return Effect.suspend(() => {
      const enough = this.#pulls ? this.#rows > 0 : this.#isFull
      if (enough || this.#ended) return Effect.void
      if (!this.#ahead.isEmpty) return Effect.andThen(this.#load(PAGE), this.fill())
      if (!this.#unread) return Effect.void
      return Effect.andThen(
        this.#readPage((unit) => this.#push(unit)),
        this.fill(),
      )
    })
  }

  /**
   * Moves the units above an urgency to the front, also from the database. Returns how many of them are in memory.
   * @param than defaults to the urgency of the first unit
   */
  readonly promote = Effect.fnUntraced(
    { self: this },
    function* (this: Intake<E>, urgencyOf: UrgencyOf, than?: number): Effect.fn.Return<number, E> {
      yield* this.fill()
      while (this.#pulls && this.#unread && !this.#ended && !this.#ahead.isFull) {
        yield* this.#readPage((unit) => this.#ahead.add(unit))
        yield* Effect.yieldNow
      }
      this.#mergeRequeued()
      if (this.#units.length === 0) return 0
      const urgency = than ?? urgencyOfUnit(this.#units[0]!, urgencyOf)
      const inMemory = () => this.#units.reduce((most, unit) => Math.max(most, urgencyOfUnit(unit, urgencyOf)), urgency)
      // Only what beats all that is in memory is loaded, which bounds the memory.
      const stored = this.#ahead.isEmpty ? 0 : this.#ahead.promote(urgencyOf, inMemory())
      if (stored > 0) yield* this.#load(stored)
      if (inMemory() === urgency) return 0
      const { sorted, above } = byUrgency(this.#units, urgencyOf, urgency)
      this.#units = sorted
      return above
    },
  )

  /** Reads up to `count` units of the look-ahead into memory, about a page at most. */
  #load(count: number): Effect.Effect<void, E> {
    const among: Array<number> = []
    let units = 0
    while (units < Math.min(count, this.#ahead.units.length) && among.length < PAGE) {
      for (const { row } of this.#ahead.units[units++]!.items) among.push(row.seq)
    }
    return Effect.map(this.#read({ afterSeq: 0, limit: among.length, among }), (rows) => {
      const bySeq = new Map(rows.map((row) => [row.seq, row]))
      this.#ahead.drop(units)
      for (const unit of toUnits(among.flatMap((seq) => bySeq.get(seq) ?? []).map(this.#toItem))) this.#push(unit)
    })
  }

  /** Takes the next units from memory, about `rows` rows in total. */
  take(rows: number): ReadonlyArray<Unit> {
    this.#mergeRequeued()
    let taken = 0
    let count = 0
    while (count < this.#units.length && taken < rows) taken += this.#units[count++]!.items.length
    this.#rows -= taken
    const units = this.#units.splice(0, count)
    for (const unit of units) this.#bytes -= bytesOf(unit)
    if (!this.#isFull) this.#hasCapacity.openUnsafe()
    return units
  }

  #mergeRequeued(): void {
    if (this.#again.length === 0) return
    // A row may have been read between its write and its requeueing.
    const read = [...[...this.#units, ...this.#ahead.units].flatMap(({ items }) => items), ...this.#partialDigest]
    const known = new Set(read.map(({ row }) => row.seq))
    let again: ReadonlyArray<WorkItem> = this.#again.filter(({ row }) => !known.has(row.seq))
    this.#again = []
    if (this.#unread || this.#pulls) {
      // Rows after the read position will arrive with a later page.
      again = again.filter(({ row }) => row.seq <= this.#position)
      this.#unread = true
    } else this.#position = Math.max(this.#position, ...again.map(({ row }) => row.seq))
    const units = toUnits(again)
    this.#units.unshift(...units)
    for (const unit of units) this.#bytes += bytesOf(unit)
    this.#rows += again.length
  }

  #readPage(add: (unit: Unit) => void): Effect.Effect<void, E> {
    return Effect.suspend(() => {
      // Reset first: a `wake` from now on may be for a row that this read misses.
      this.#unread = false
      const read = Effect.onInterrupt(this.#read({ afterSeq: this.#position, limit: PAGE }), () =>
        Effect.sync(() => void (this.#unread = true)),
      )
      return Effect.map(read, (page) => {
        this.#position = Math.max(this.#position, page.at(-1)?.seq ?? 0)
        const items = [...this.#partialDigest, ...page.map(this.#toItem)]
        const hasMore = page.length === PAGE
        if (hasMore) this.#unread = true
        const digest = hasMore ? page.findLast((row) => row.digest !== null)?.digest : undefined
        const whole = digest === undefined ? items.length : items.findIndex(({ row }) => row.digest === digest)
        this.#partialDigest = items.slice(whole)
        for (const unit of toUnits(items.slice(0, whole))) add(unit)
        if (!this.#unread) this.#readBack.openUnsafe()
      })
    })
  }

  #push(unit: Unit): void {
    this.#units.push(unit)
    this.#rows += unit.items.length
    this.#bytes += bytesOf(unit)
  }
}
