import { Latch } from "effect"
import { isFixed, type ListHeads, type ListMark } from "../../storage/operations/lists.ts"
import { Column } from "./column.ts"
import { type Heads, PRESENT, type Timeline } from "./list.ts"

/** An entry of the log that some batches may have been read without, so that their primaries must be read again. */
export interface OpenMark {
  readonly seq: number
  readonly list: string
  readonly from: number
  /** The first primary that was not read again yet. */
  next: number
}

/** An entry with `since` whose past is not completely read. */
export interface PastMark {
  readonly seq: number
  readonly list: string
  readonly since: number
  /** The primary from which the past is completely read. It is read backwards. */
  readFrom: number
  /** Whether `addsFrom` was lowered to the primary of `since`. */
  isLocated: boolean
  /** Whether matches before `readFrom` may be stored. Only their rows keep a retry from repeating them. */
  mayHaveMatches: boolean
  /** Whether it affects alerts. Only the rows of later events show that a breach or opening in the past has ended. */
  hasAlerts: boolean
  /** Whether its last read failed. It is then read alone, so that it cannot fail others. */
  hasFailed: boolean
}

/** An entry whose head the network's owner must still find. */
export interface HeadlessMark {
  readonly seq: number
  readonly changedAt: number
  /** Whether the network was paused or was reading history, so that even a prompt answer tells only an upper bound. */
  readonly isLate: boolean
}

/** Where the entries of all lists count on one network, and what the network must still read for them. */
export class NetworkMarks implements Timeline, Heads {
  /** The ownership for which the marks were loaded; null if they never were. Only owners need them. */
  epoch: number | null = null
  /** The newest entry with a mark. */
  revision = 0
  /** The open marks by `seq`, in the order of the log. */
  readonly open = new Map<number, OpenMark>()
  readonly past = new Map<number, PastMark>()
  readonly headless = new Map<number, HeadlessMark>()
  /** The time of each entry that records a head. */
  readonly #changedAt = new Column(Float64Array)
  /** Opened when there may be something to do for `open`, `past` or `headless`. */
  readonly due = { open: Latch.makeUnsafe(false), past: Latch.makeUnsafe(false), heads: Latch.makeUnsafe(false) }
  /** The entries that count after a head, each with its list. */
  readonly #fixed = new Map<number, string>()
  readonly #isKnown = new Column(Uint8Array)
  readonly #addsFrom = new Column(Float64Array)
  readonly #removesFrom = new Column(Float64Array)
  /** The heads plus one, so that an entry without any has -1. */
  readonly #afterMinHead = new Column(Float64Array)
  readonly #afterMaxHead = new Column(Float64Array)
  readonly #backdated = new Set<number>()
  #lastKnownHead = -1

  readonly addsFrom = (seq: number): number => this.#addsFrom.get(seq)
  readonly removesFrom = (seq: number): number => this.#removesFrom.get(seq)
  readonly minHead = (seq: number): number => this.#afterMinHead.get(seq) - 1
  readonly maxHead = (seq: number): number => (this.headless.has(seq) ? Infinity : this.#afterMaxHead.get(seq) - 1)
  readonly isBackdated = (seq: number): boolean => this.#backdated.has(seq)
  readonly heads: Heads = this

  get lastHead(): number {
    return this.headless.size > 0 ? Infinity : this.#lastKnownHead
  }

  /** The timeline of the current members, except that removed recipients and senders keep the blocks that were unread. */
  readonly present: Timeline = { ...PRESENT, heads: this, ignoresOldLists: true }

  /** The timeline without the past that is not read yet. */
  readonly read: Timeline = {
    addsFrom: (seq) => this.past.get(seq)?.readFrom ?? this.addsFrom(seq),
    removesFrom: this.removesFrom,
    heads: this,
  }

  /** The timeline in which a value that was added after the head counts from where the network was at the time. */
  readonly early: Timeline = {
    addsFrom: (seq) => (this.#fixed.has(seq) ? this.removesFrom(seq) : this.addsFrom(seq)),
    removesFrom: this.removesFrom,
  }

  /**
   * The timeline in which a value counts up to its removal. If a wallet leaves the list `own` at block 100, what it has
   * sent in block 95 is no deposit, and what it sends in block 105 is one.
   */
  readonly #untilRemoved: Timeline = {
    addsFrom: (seq) => (this.#fixed.has(seq) ? this.addsFrom(seq) : -Infinity),
    removesFrom: this.removesFrom,
    heads: this,
  }

  /** The timeline in which only changes after the head have a boundary, so that a removal by mistake hides nothing. */
  readonly ever: Timeline = {
    addsFrom: this.#untilRemoved.addsFrom,
    removesFrom: (seq) => (this.#fixed.has(seq) ? this.removesFrom(seq) : Infinity),
    ofExclusions: this.#untilRemoved,
  }

  /**
   * The timeline of a backfill: the current members count, except that a change after the head keeps its boundary, and so
   * does every removal in the primaries that the monitor has seen live. Otherwise a repair would find the payments of a
   * moved address again, and take those of a retired address for a stranger's. A monitor with payments may be
   * backfilled before its network's start, so its exclusions keep their boundaries there too.
   */
  forBackfill(firstLive: number, hasPayments = false): Timeline {
    return {
      addsFrom: this.#untilRemoved.addsFrom,
      removesFrom: (seq, primary) => (this.#fixed.has(seq) || primary >= firstLive ? this.removesFrom(seq) : -Infinity),
      ofExclusions: hasPayments ? this.#untilRemoved : undefined,
      heads: this,
    }
  }

  has(seq: number): boolean {
    return this.#isKnown.get(seq) === 1
  }

  add(mark: ListMark): void {
    const { seq, list, addsFrom, removesFrom, since, isOpen, changedAt, minHead, maxHead } = mark
    this.#addsFrom.set(seq, addsFrom)
    this.#removesFrom.set(seq, removesFrom)
    this.#isKnown.set(seq, 1)
    this.revision = Math.max(this.revision, seq)
    if (isFixed(mark)) this.#fixed.set(seq, list)
    // Only `removesFrom` still tells where the change was made.
    const from = isFixed(mark) ? Math.max(0, removesFrom) : Math.max(addsFrom, removesFrom - 1)
    if (isOpen) this.open.set(seq, { seq, list, from, next: from })
    if (mark.isBackdated) this.#backdated.add(seq)
    if (minHead !== null && maxHead !== null) this.setHeads([{ seq, changedAt: changedAt ?? 0, minHead, maxHead }])
    else if (changedAt !== null) {
      this.headless.set(seq, { seq, changedAt, isLate: minHead !== null })
      this.due.heads.openUnsafe()
    }
    if (since !== null) {
      const mayHaveMatches = this.epoch === null // of an earlier owner
      this.past.set(seq, {
        seq,
        list,
        since,
        readFrom: addsFrom,
        isLocated: false,
        mayHaveMatches,
        hasAlerts: false,
        hasFailed: false,
      })
      this.due.past.openUnsafe()
    }
    this.due.open.openUnsafe()
  }

  setHeads(heads: ReadonlyArray<ListHeads>): void {
    for (const { seq, changedAt, minHead, maxHead } of heads) {
      this.#changedAt.set(seq, changedAt)
      this.#afterMinHead.set(seq, minHead + 1)
      this.#afterMaxHead.set(seq, maxHead + 1)
      this.#lastKnownHead = Math.max(this.#lastKnownHead, maxHead)
      this.headless.delete(seq)
    }
  }

  /** The entries whose highest head is known, and is this primary or a later one. */
  headsFrom(primary: number): ReadonlyArray<ListHeads> {
    const found: Array<ListHeads> = []
    for (let seq = 1; seq <= this.revision; seq++) {
      const changedAt = this.#changedAt.get(seq)
      const maxHead = this.maxHead(seq)
      if (changedAt > 0 && maxHead >= primary && maxHead < Infinity)
        found.push({ seq, changedAt, minHead: this.minHead(seq), maxHead })
    }
    return found
  }

  reset(): void {
    this.headless.clear()
    this.#backdated.clear()
    this.#lastKnownHead = -1
    this.epoch = null
    this.open.clear()
    this.past.clear()
    this.#fixed.clear()
    for (; this.revision > 0; this.revision--) {
      this.#isKnown.set(this.revision, 0)
      this.#addsFrom.set(this.revision, 0)
      this.#removesFrom.set(this.revision, 0)
      this.#changedAt.set(this.revision, 0)
      this.#afterMinHead.set(this.revision, 0)
      this.#afterMaxHead.set(this.revision, 0)
    }
  }

  /** Makes the values of an entry count from this primary at the latest. */
  lower(seq: number, primary: number): void {
    this.#addsFrom.set(seq, Math.min(primary, this.addsFrom(seq)))
  }

  /** The entries whose stored marks are after this primary, and not fixed. */
  after(primary: number): ReadonlyArray<number> {
    const found: Array<number> = []
    for (let seq = 1; seq <= this.revision; seq++) {
      if (!this.#fixed.has(seq) && this.read.addsFrom(seq) > primary) found.push(seq)
    }
    return found
  }

  /** Whether an entry removes values from one of these lists after a head, and they still count in this primary. */
  removesLater(seq: number, lists: ReadonlySet<string>, primary: number): boolean {
    const list = this.#fixed.get(seq)
    return list !== undefined && lists.has(list) && this.removesFrom(seq) > primary
  }

  /** The first primary that may be read again. Pruning must keep its rows, which show what was delivered. */
  get keepFrom(): number {
    let first = Infinity
    for (const { from } of this.open.values()) first = Math.min(first, from)
    for (const { seq, isLocated, mayHaveMatches, hasAlerts } of this.past.values()) {
      if (mayHaveMatches || hasAlerts) first = Math.min(first, isLocated ? this.addsFrom(seq) : 0)
    }
    return first
  }
}
