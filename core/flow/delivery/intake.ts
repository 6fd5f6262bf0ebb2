/*
 * The queue of a sink's worker. A *row* is a stored delivery, and its `seq` is its place in the order of commits. A *unit*
 * is what the sink gets as one event: one row, or the rows of a digest.
 *
 * The worker must get each undelivered row, in order. But a sink that was down may be owed millions, which do not fit in
 * memory, and an urgent row must not wait behind them. So the intake holds about a thousand rows, and reads on as needed.
 * Every row is stored before it comes here. Dropping one loses nothing, because the next worker reads it again.
 *
 * New rows reach it in one of three modes:
 *
 * - `enqueued`: the pipeline passes them to `enqueue`, which waits while memory is full. Nothing is read.
 * - `backlog`: the same, but an earlier worker has left rows. Those are read first, and the pipeline waits for that.
 * - `pulled`: all rows are read from the database, and the pipeline only calls `wake`. It never waits for this sink.
 *
 * A row waits in one of four places. From the front of the queue to its back, they are:
 *
 * 1. *Memory* (`#units`): whole units with their payloads. The worker takes only from here.
 * 2. The *look-ahead* (`#lookAhead`): units that `promote` has read in search of urgent ones, without their payloads.
 *    Only the mode `pulled` uses it.
 * 3. The *partial digest* (`#partialDigest`): the end of the last page, held back because its digest may continue.
 * 4. The database alone: the rows after `#lastReadSeq`. In the mode `backlog`, this ends when the last page has been read.
 *
 * The invariant: each row that the worker has yet to take is in exactly one place, and from front to back, the units of each
 * monitor are in `seq` order. It holds because a new row has a higher `seq` than all before it, and because units only move
 * from the front of one place to the back of an earlier one, and never past another unit. Only `promote` reorders units,
 * and only those of different monitors.
 *
 * The one exception is a row that had failed, and that `requeue` brings back under its old `seq`. It is only noted at first.
 * `#mergeRequeued` then gives it its one place, which may be the very front.
 *
 * For example, a chat in the mode `pulled` is owed the rows 1 to 1,000. Only row 900 is of a critical monitor.
 *
 *   after                      memory          look-ahead                  database alone
 *   `fill`                     1-256                                       257-1,000
 *   `promote` has read ahead   1-256           257-1,000
 *   `promote` has returned     900, 1-256      257-899, 901-1,000
 *   `take(64)`                 64-256          257-899, 901-1,000
 *
 * Only the worker's fiber calls `fill`, `promote` and `take`, so they never overlap. While one of them waits for the
 * database, other fibers can call `wake`, `requeue` and `end`, which touch none of the four places. They call `enqueue`
 * only once nothing is read any more.
 */
import { Effect, Latch } from "effect"
import type { DeliveryRow } from "../../storage/storage.ts"
import { LookAhead } from "./look-ahead.ts"
import { MAX_BACKLOG, toUnits, type Unit } from "./unit.ts"
import { byUrgency, type UrgencyOf, urgencyOfUnit } from "./urgency.ts"
import type { WorkItem } from "./work-item.ts"

/** The rows of one read from the database. */
const PAGE = 256

/** The rows at which memory is full. A unit is never split to fit, so memory can hold somewhat more. */
const CAPACITY = 1024

/** How new rows reach an intake. The head of this file describes each mode. */
export type IntakeMode = "enqueued" | "backlog" | "pulled"

/** Reads the undelivered rows after a `seq`, in order. */
export type ReadBacklog<E> = (page: {
  readonly afterSeq: number
  readonly limit: number
  /** Reads only these rows, in any order. */
  readonly among?: ReadonlyArray<number>
}) => Effect.Effect<ReadonlyArray<DeliveryRow>, E>

const bytesOf = ({ items }: Unit): number => {
  let bytes = 0
  for (const { row } of items) bytes += row.payload.length
  return bytes
}

/**
 * Where to cut a full page, so that its last digest is not sent in two parts: at the first row of that digest. The rows
 * behind that row are held back with it, to keep their order. One digest is enough, because digests do not interleave.
 *
 * @param items the rows that were held back from the page before, and then those of `page`
 */
const startOfLastDigest = (items: ReadonlyArray<WorkItem>, page: ReadonlyArray<DeliveryRow>): number => {
  const digest = page.findLast((row) => row.digest !== null)?.digest
  return digest === undefined ? items.length : items.findIndex(({ row }) => row.digest === digest)
}

/** The units that one worker has yet to send, in the order in which it gets them. */
export class Intake<E> {
  readonly #read: ReadBacklog<E>
  readonly #toItem: (row: DeliveryRow) => WorkItem
  readonly #deliversMany: () => boolean
  /** Whether the mode is `pulled`. */
  readonly pulls: boolean

  /** Memory. `#rows` and `#bytes` are the totals of these units. */
  #units: Array<Unit> = []
  #rows = 0
  #bytes = 0
  readonly #lookAhead = new LookAhead()
  #partialDigest: ReadonlyArray<WorkItem> = []
  /** The highest `seq` that a page has brought. The next page starts after it. */
  #lastReadSeq = 0
  /**
   * Whether another page must be read. That is always so while there is a partial digest. Once this is false, it becomes
   * true again only in the mode `pulled`.
   */
  #mayHaveUnread: boolean
  /** The rows that were passed to `requeue` since the last `#mergeRequeued`. They may also be in one of the four places. */
  #requeued: Array<WorkItem> = []

  #isEnded = false
  #isClosed = false
  /** The worker waits for this while there is nothing to take. */
  readonly #arrived = Latch.makeUnsafe(false)
  /** `enqueue` waits for this while memory is full. */
  readonly #hasCapacity = Latch.makeUnsafe(true)
  readonly #backlogRead: Latch.Latch

  /** @param deliversMany whether the sink has `deliverMany` now. Memory then holds all that one attempt may be offered. */
  constructor(
    read: ReadBacklog<E>,
    mode: IntakeMode,
    toItem: (row: DeliveryRow) => WorkItem,
    deliversMany: () => boolean,
  ) {
    this.#read = read
    this.#toItem = toItem
    this.#deliversMany = deliversMany
    this.pulls = mode === "pulled"
    this.#mayHaveUnread = mode !== "enqueued"
    this.#backlogRead = Latch.makeUnsafe(mode !== "backlog")
  }

  /** Whether there is nothing to take, as far as is known. After `end`, rows that would have to be read do not count. */
  get isEmpty(): boolean {
    if (this.#rows > 0 || this.#requeued.length > 0) return false
    return this.#isEnded || (this.#lookAhead.isEmpty && !this.#mayHaveUnread)
  }

  /** Whether `end` was called. */
  get isEnded(): boolean {
    return this.#isEnded
  }

  /** How many rows an empty intake accepts without a wait. */
  get capacity(): number {
    return CAPACITY
  }

  get #isFull(): boolean {
    if (this.#rows < CAPACITY) return false
    return !this.#deliversMany() || this.#rows >= MAX_BACKLOG.rows || this.#bytes >= MAX_BACKLOG.bytes
  }

  // What the pipeline calls.

  /** Completes when `enqueue` can no longer overtake a stored row. Only the mode `backlog` has to wait for that. */
  get untilBacklogRead(): Effect.Effect<void> {
    return this.#backlogRead.await
  }

  /** Adds new rows in `seq` order, and waits while memory is full. Call it after `untilBacklogRead`, and never if it pulls. */
  enqueue(items: ReadonlyArray<WorkItem>): Effect.Effect<void> {
    return this.#enqueueFrom(toUnits(items), 0)
  }

  #enqueueFrom(units: ReadonlyArray<Unit>, from: number): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (this.#isClosed) return Effect.void
      let next = from
      while (next < units.length && !this.#isFull) this.#addToMemory(units[next++]!)
      // The worker resumes at once, so wake it only after all units that fit are queued.
      if (next > from) this.#arrived.openUnsafe()
      if (next === units.length) return Effect.void
      // Ask again, because the worker may have taken units just now.
      if (this.#isFull) this.#hasCapacity.closeUnsafe()
      return Effect.andThen(this.#hasCapacity.await, () => this.#enqueueFrom(units, next))
    })
  }

  /** Signals that new rows have been committed. Call it only if it pulls. */
  wake(): void {
    this.#mayHaveUnread = true
    this.#arrived.openUnsafe()
  }

  /**
   * Notes rows that a write has just made undelivered again: dead retractions, which an operator wants sent. It never waits,
   * because retractions are small.
   */
  requeue(items: ReadonlyArray<WorkItem>): void {
    if (this.#isClosed) return
    for (const item of items) this.#requeued.push(item)
    this.#arrived.openUnsafe()
  }

  /** Signals that no more rows follow. The worker can still take what is in memory, but no further page is read. */
  end(): void {
    this.#isEnded = true
    this.#arrived.openUnsafe()
  }

  // What the worker calls.

  /** Completes when there may be something to take, or after `end`. */
  get arrival(): Effect.Effect<void> {
    return Effect.suspend(() => {
      if (!this.isEmpty || this.#isEnded) return Effect.void
      this.#arrived.closeUnsafe()
      return this.#arrived.await
    })
  }

  /**
   * Moves units into memory. If it pulls, it stops as soon as there is one. Otherwise it reads as much of the backlog as
   * fits, because the pipeline waits for the end of that.
   */
  fill(): Effect.Effect<void, E> {
    return Effect.suspend(() => {
      const hasEnough = this.pulls ? this.#rows > 0 : this.#isFull
      if (hasEnough || this.#isEnded) return Effect.void
      // The look-ahead comes before the next page, so that page may enter memory only once the look-ahead is empty.
      if (!this.#lookAhead.isEmpty) return Effect.andThen(this.#loadFromLookAhead(PAGE), this.fill())
      if (!this.#mayHaveUnread) return Effect.void
      return Effect.andThen(
        this.#readPage((unit) => this.#addToMemory(unit)),
        this.fill(),
      )
    })
  }

  /** Takes whole units from the front of memory, until it has at least `rows` rows or memory is empty. */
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

  /**
   * Brings the most urgent units to the front of memory. Returns how many units there are above the urgency `than`.
   *
   * Each monitor's units keep their order, as the invariant demands. Steps 2 and 3 both sort with `byUrgency`, which never
   * lets a unit pass an earlier one of its monitor, but moves that one forward too. Between the sorts, units only go from
   * the front of the look-ahead to the back of memory, as they do in `fill`.
   *
   * @param than defaults to the urgency of the first unit
   */
  readonly promote = Effect.fnUntraced(
    { self: this },
    function* (this: Intake<E>, urgencyOf: UrgencyOf, than?: number): Effect.fn.Return<number, E> {
      // 1. Find out what waits. Rows beyond a full look-ahead are not seen yet, and neither are those that wait to be enqueued.
      yield* this.fill()
      while (this.pulls && this.#mayHaveUnread && !this.#isEnded && !this.#lookAhead.isFull) {
        yield* this.#readPage((unit) => this.#lookAhead.add(unit))
        yield* Effect.yieldNow
      }
      this.#mergeRequeued()
      if (this.#units.length === 0) return 0
      const urgencyToBeat = than ?? urgencyOfUnit(this.#units[0]!, urgencyOf)

      // 2. Load a page of the units that beat all that is in memory. If equal ones were loaded too, each call would add a
      // page, and a flood of urgent rows would fill memory. Those wait until the units like them have been taken.
      // (Units that only precede an urgent one of their monitor are loaded page by page, until that one is reached.)
      if (!this.#lookAhead.isEmpty) {
        const promoted = this.#lookAhead.promote(urgencyOf, this.#highestUrgency(urgencyOf, urgencyToBeat))
        if (promoted > 0) yield* this.#loadFromLookAhead(promoted)
      }

      // 3. Sort memory, unless no unit there is more urgent.
      if (this.#highestUrgency(urgencyOf, urgencyToBeat) === urgencyToBeat) return 0
      const { sorted, above } = byUrgency(this.#units, urgencyOf, urgencyToBeat)
      this.#units = sorted
      return above
    },
  )

  /** Drops the queued rows, which stay undelivered in the database, and releases the pipeline if it waits. */
  close(): void {
    this.#isClosed = true
    this.#units = []
    this.#rows = 0
    this.#bytes = 0
    this.#lookAhead.drop(Infinity)
    this.#requeued = []
    this.#hasCapacity.openUnsafe()
    this.#backlogRead.openUnsafe()
  }

  // The moves between the places.

  /** Reads the next page, and passes its whole units to `add`, which puts them in memory or in the look-ahead. */
  #readPage(add: (unit: Unit) => void): Effect.Effect<void, E> {
    return Effect.suspend(() => {
      // Reset this before the read: a `wake` from now on may be for a row that the read misses.
      this.#mayHaveUnread = false
      const read = Effect.onInterrupt(this.#read({ afterSeq: this.#lastReadSeq, limit: PAGE }), () =>
        Effect.sync(() => void (this.#mayHaveUnread = true)),
      )
      return Effect.map(read, (page) => {
        this.#lastReadSeq = page.at(-1)?.seq ?? this.#lastReadSeq
        const isFullPage = page.length === PAGE
        if (isFullPage) this.#mayHaveUnread = true

        const items = [...this.#partialDigest, ...page.map(this.#toItem)]
        const cut = isFullPage ? startOfLastDigest(items, page) : items.length
        this.#partialDigest = items.slice(cut)
        for (const unit of toUnits(items.slice(0, cut))) add(unit)
        if (!this.#mayHaveUnread) this.#backlogRead.openUnsafe()
      })
    })
  }

  /**
   * Moves the first units of the look-ahead into memory, by reading their rows again with the payloads. It moves at most
   * `maxUnits`, and stops after about a page. A row that is no longer undelivered is left out.
   */
  #loadFromLookAhead(maxUnits: number): Effect.Effect<void, E> {
    const { units } = this.#lookAhead
    const seqs: Array<number> = []
    let count = 0
    while (count < Math.min(maxUnits, units.length) && seqs.length < PAGE) {
      for (const { row } of units[count++]!.items) seqs.push(row.seq)
    }
    return Effect.map(this.#read({ afterSeq: 0, limit: seqs.length, among: seqs }), (rows) => {
      // The units leave the look-ahead only now, so an interrupted read loses none.
      this.#lookAhead.drop(count)
      const bySeq = new Map(rows.map((row) => [row.seq, row]))
      const inOrder = seqs.flatMap((seq) => bySeq.get(seq) ?? [])
      for (const unit of toUnits(inOrder.map(this.#toItem))) this.#addToMemory(unit)
    })
  }

  /**
   * Gives each requeued row exactly one place. The row has been undelivered in the database since before `requeue` was
   * called, so a page can bring it too. There are three cases:
   *
   * 1. A page has brought it. It stays where it is.
   * 2. A page will bring it, because pages are still read and it lies after `#lastReadSeq`. It is left to that page.
   * 3. No page will, because they have passed its `seq` or have ended. It goes to the front of memory, since it is old.
   *
   * For example, pages have been read up to row 512, and the rows 7, 300 and 600 are requeued. If the second page was read
   * after their write, it has brought row 300. The third will bring row 600, so only row 7 is added.
   *
   * No read is under way during a merge, so no row is between two places. But if a page has brought a row and the worker has
   * taken it even before `requeue` was called, it looks like case 3 and is sent twice, which receivers must accept anyway.
   */
  #mergeRequeued(): void {
    if (this.#requeued.length === 0) return
    const inUnits = [...this.#units, ...this.#lookAhead.units].flatMap(({ items }) => items)
    const alreadyRead = new Set([...inUnits, ...this.#partialDigest].map(({ row }) => row.seq))
    // A requeued row comes without a `wake`, so the page of case 2 must be asked for here.
    if (this.pulls) this.#mayHaveUnread = true
    const willBeRead = (seq: number): boolean => this.#mayHaveUnread && seq > this.#lastReadSeq
    const missed = this.#requeued.filter(({ row }) => !alreadyRead.has(row.seq) && !willBeRead(row.seq))
    this.#requeued = []

    const units = toUnits(missed)
    this.#units = [...units, ...this.#units]
    this.#rows += missed.length
    for (const unit of units) this.#bytes += bytesOf(unit)
  }

  #addToMemory(unit: Unit): void {
    this.#units.push(unit)
    this.#rows += unit.items.length
    this.#bytes += bytesOf(unit)
  }

  /** The highest urgency of a unit in memory, or `atLeast` if that is higher. */
  #highestUrgency(urgencyOf: UrgencyOf, atLeast: number): number {
    return this.#units.reduce((highest, unit) => Math.max(highest, urgencyOfUnit(unit, urgencyOf)), atLeast)
  }
}
