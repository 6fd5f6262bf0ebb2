/*
 * Decides in which blocks a payment monitor counts a recipient or sender whose lists have changed.
 *
 * A network reads a block some time after it is mined. If the lists of that later moment decided, removing an address would
 * lose its waiting deposit, and retiring an own wallet would credit its waiting transfer. So each change records the chain's
 * head (see runtime/network/lists/heads.ts), and three rules apply:
 *
 * 1. A removed value keeps the blocks that were mined while it was listed.
 * 2. An added value counts in all unread blocks, so that adding it a little late loses nothing.
 * 3. Together, those two would credit a value twice if it moves between the recipients of two payment monitors. The earlier
 *    of the two heads therefore divides the blocks: the old list gets those up to it, and the new list the rest.
 *
 * For example, a network has read up to block 88. Bob's address joins `company` at head 100, and leaves `customers` at head
 * 102. A payment in block 95 goes to `customers`, and one in block 101 to `company`. Without the addition, `customers` would
 * get both, and nobody would get one in block 103.
 */
import type { Heads, List, Timeline } from "./list.ts"

/** An unbroken time for which a value was in a list. */
interface Stay {
  /** The entries that added it, oldest first. `since` can add a value that is already a member. */
  readonly additions: [number, ...Array<number>]
  removal: number | null
}

const staysOf = (list: List, index: number): ReadonlyArray<Stay> => {
  const stays: Array<Stay> = []
  for (const seq of list.history(index).toReversed()) {
    const last = stays.at(-1)
    if (last?.removal !== null) {
      if (seq > 0) stays.push({ additions: [seq], removal: null })
    } else if (seq > 0) last.additions.push(seq)
    else last.removal = -seq
  }
  return stays
}

/** The three rules in one primary. */
export class MinedBlock {
  readonly #primary: number
  readonly #timeline: Timeline
  readonly #heads: Heads

  constructor(primary: number, timeline: Timeline, heads: Heads) {
    this.#primary = primary
    this.#timeline = timeline
    this.#heads = heads
  }

  /**
   * Whether a value counts in a list.
   * @param elsewhere for rule 3: the value's index in each other list of recipients that has ever had it
   */
  counts(list: List, index: number, elsewhere: ReadonlyArray<readonly [List, number]>): boolean {
    const rivals = elsewhere.flatMap((other) => staysOf(...other)).filter((stay) => this.#covers(stay))
    const yieldsTo = (stay: Stay, rival: Stay) =>
      this.#goesToNewList(stay, rival) || (!this.#timeline.ignoresOldLists && this.#staysWithOldList(rival, stay))
    return staysOf(list, index).some((stay) => this.#covers(stay) && !rivals.some((rival) => yieldsTo(stay, rival)))
  }

  /** Rules 1 and 2. */
  #covers(stay: Stay): boolean {
    const { additions, removal } = stay
    const primary = this.#primary
    if (!additions.some((seq) => this.#timeline.addsFrom(seq) <= primary)) return false
    if (removal === null || primary < this.#timeline.removesFrom(removal, primary)) return true
    return this.#wasUnread(removal) && primary <= this.#heads.maxHead(removal) && !this.#isMinedBefore(stay)
  }

  #wasUnread(removal: number): boolean {
    return this.#primary >= this.#heads.removesFrom(removal)
  }

  #isMinedBefore({ additions }: Stay): boolean {
    return additions.every((seq) => !this.#heads.isBackdated(seq) && this.#primary <= this.#heads.minHead(seq))
  }

  /** The head at which a value has joined its new list, or null if the two stays are no move. */
  #headOfMove({ additions: [oldAddition], removal }: Stay, { additions: [addition] }: Stay): number | null {
    const heads = this.#heads
    if (removal === null || addition < oldAddition) return null
    // The value is among a new list's first ones, so only the head of its removal is known.
    if (!heads.has(addition)) return addition > removal ? Infinity : null
    // An addition with `afterHead` counts from its own boundary, whether that is the head or the last block read.
    const head = heads.maxHead(addition) === -1 ? heads.addsFrom(addition) - 1 : heads.maxHead(addition)
    // If a later block was read before the removal, the value has simply been in both lists.
    return addition > removal || heads.removesFrom(removal) <= head + 1 ? head : null
  }

  #goesToNewList(old: Stay, next: Stay): boolean {
    const head = this.#headOfMove(old, next)
    return head !== null && this.#primary > head && this.#wasUnread(old.removal!)
  }

  #staysWithOldList(old: Stay, next: Stay): boolean {
    const head = this.#headOfMove(old, next)
    if (head === null || this.#primary > head) return false
    // The old list also keeps a block that it read before the move, when a reorg or rewind reads that again.
    return this.#wasUnread(old.removal!) || !next.additions.some(this.#heads.isBackdated)
  }
}
