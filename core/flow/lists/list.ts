import { isAddition, valuesOf } from "../../storage/lists.ts"
import type { ListEntry } from "../../storage/operations/lists.ts"
import { Column } from "./column.ts"
import { ValueTable } from "./value-table.ts"

/** Where a network and its chain stood at each entry of the lists' log. */
export interface Heads {
  /** Whether the network has a mark of the entry. A list's first values have none, and count from the beginning. */
  readonly has: (seq: number) => boolean
  readonly addsFrom: (seq: number) => number
  readonly removesFrom: (seq: number) => number
  /** The last primary that was certainly mined before the entry, or -1. */
  readonly minHead: (seq: number) => number
  /** The last primary that may have been mined before it. Infinity until that is known, and -1 if it records no head. */
  readonly maxHead: (seq: number) => number
  /** Whether it has `since`, and so asks for blocks from before it. */
  readonly isBackdated: (seq: number) => boolean
  /** The highest `maxHead` of all entries. No rule concerns a later primary. */
  readonly lastHead: number
}

/** The first primary in which each entry of the log counts. */
export interface Timeline {
  readonly addsFrom: (seq: number) => number
  /** The first primary in which a removal counts, when membership is asked for in `primary`. */
  readonly removesFrom: (seq: number, primary: number) => number
  /** The timeline for a list whose members a predicate only excludes, if that differs. */
  readonly ofExclusions?: Timeline | undefined
  /** Set if the recipients and senders of payment monitors follow the rules of mined-blocks.ts. */
  readonly heads?: Heads
  /** Set if a value that has moved also counts for its new list in the blocks that its old list keeps. */
  readonly ignoresOldLists?: boolean
}

/** The timeline in which every change counts in all primaries, so that the members are the current ones. */
export const PRESENT: Timeline = { addsFrom: () => -Infinity, removesFrom: () => -Infinity }

const PAGE = 1024

const NONE: ReadonlyArray<number> = []

/** Every value that a list ever had, with the entries that added and removed it. Most methods take indexes of `values`. */
export class List {
  readonly values = new ValueTable()
  /** The number of current members. */
  count = 0
  /** The `seq` of the list's newest entry in the log. */
  revision = 0
  /** The `seq` of the newest entry that removed a value. */
  lastRemoval = 0
  /** The `seq` of the newest entry that added a value which the list never had before. */
  lastNewValue = 0
  /** The newest entry of each value, negated for a removal. */
  readonly #newest = new Column(Int32Array)
  /** The earlier entries of each value, newest first. Most values have none. */
  readonly #earlier = new Map<number, ReadonlyArray<number>>()
  /** The newest entry of each page of values, so that recent changes are found without visiting every value. */
  readonly #pages: Array<number> = []
  readonly #seeded = new Column(Uint8Array)
  /** The newest entry that removed each value with `afterHead`. */
  readonly #forgotten = new Column(Int32Array)

  apply({ seq, kind, lines, forgets }: ListEntry): void {
    const adds = isAddition(kind)
    for (const value of valuesOf(lines)) {
      const index = this.values.add(value)
      const newest = this.#newest.get(index)
      if (kind === "seed" || kind === "unseed") this.#seeded.set(index, Number(adds))
      // A seed that names a member adds nothing. Otherwise a value that has moved here would count in earlier blocks too.
      if (kind === "seed" && newest > 0) continue
      this.count += Number(adds) - Number(newest > 0)
      if (newest !== 0 && newest !== seq) this.#earlier.set(index, this.history(index))
      this.#newest.set(index, adds ? seq : -seq)
      if (!adds) this.lastRemoval = seq
      if (forgets) this.#forgotten.set(index, seq)
      if (newest === 0) this.lastNewValue = seq
      this.#pages[Math.floor(index / PAGE)] = seq
    }
    this.revision = seq
  }

  /** Whether a value in its normal form is a member. */
  has(value: string): boolean {
    return this.isMember(this.values.indexOf(value))
  }

  isMember(index: number): boolean {
    return index !== -1 && this.#newest.get(index) > 0
  }

  /** Whether the seed file had the value when it was last applied. */
  isSeeded(index: number): boolean {
    return index !== -1 && this.#seeded.get(index) === 1
  }

  /**
   * The entries that made a member leave, newest first. A removal with `afterHead` is the user's own decision about the
   * value's payments, so it is left out, and so are all earlier ones.
   */
  rememberedRemovals(index: number): ReadonlyArray<number> {
    if (index === -1 || !this.#earlier.has(index)) return NONE
    const history = this.history(index)
    const forgotten = this.#forgotten.get(index)
    return history.flatMap((seq, i) => (-seq > forgotten && history[i + 1]! > 0 ? -seq : []))
  }

  /** Whether the value was a member right after an entry. */
  wasMemberAfter(index: number, seq: number): boolean {
    return index !== -1 && (this.history(index).find((entry) => Math.abs(entry) <= seq) ?? 0) > 0
  }

  /** Whether the primary lies between an addition of the value and the next removal. */
  isMemberAt(index: number, primary: number, timeline: Timeline): boolean {
    if (index === -1) return false
    let until = Infinity
    for (const seq of this.history(index)) {
      if (seq < 0) until = timeline.removesFrom(-seq, primary)
      else if (timeline.addsFrom(seq) <= primary && (primary < until || until === Infinity)) return true
    }
    return false
  }

  /** The members after an index, in the order in which they were first added. */
  *members(after = -1): Generator<string> {
    for (let index = after + 1; index < this.values.size; index++) {
      if (this.isMember(index)) yield this.values.at(index)
    }
  }

  *changedAfter(seq: number): Generator<number> {
    if (seq >= this.revision) return
    for (const [page, newest] of this.#pages.entries()) {
      if (newest <= seq) continue
      for (let index = page * PAGE; index < (page + 1) * PAGE; index++) {
        if (Math.abs(this.#newest.get(index)) > seq) yield index
      }
    }
  }

  /** The values that these entries added; null if there are more than `limit`. */
  addedBy(entries: ReadonlySet<number>, limit: number): ReadonlySet<number> | null {
    const oldest = entries.values().reduce((a, b) => Math.min(a, b), Infinity)
    const added = new Set<number>()
    for (const index of this.changedAfter(oldest - 1)) {
      if (!this.history(index).some((seq) => entries.has(seq))) continue
      if (added.add(index).size > limit) return null
    }
    return added
  }

  /** Whether one of these entries removed a value. */
  isReducedBy(entries: ReadonlySet<number>): boolean {
    const oldest = entries.values().reduce((a, b) => Math.min(a, b), Infinity)
    return this.changedAfter(oldest - 1).some((index) => this.history(index).some((seq) => entries.has(-seq)))
  }

  /** The entries that added the value and, negated, removed it; newest first. */
  history(index: number): ReadonlyArray<number> {
    return [this.#newest.get(index)].concat(this.#earlier.get(index) ?? [])
  }
}
