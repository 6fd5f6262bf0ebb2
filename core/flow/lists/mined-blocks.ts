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
 * get both, and one in block 103 would be set aside.
 *
 * A rule is unsure of a block in three cases, and a payment that depends on it is then set aside:
 * - Only bounds of a head are known, and the block lies between them.
 * - A value was removed, and the block is at a height from before its addition. The addition may have been a mistake, or a
 *   reorg may have put a later deposit there.
 * - A value moves between two networks, whose nodes may disagree on the head.
 */
import type { Heads, List, Timeline } from "./list.ts"

/** Whether something holds. The lowest of several answers is their "and", and the highest is their "or". */
export type Certainty = number

export const NO: Certainty = 0
export const UNSURE: Certainty = 0.5
export const YES: Certainty = 1

const not = (answer: Certainty): Certainty => YES - answer

/** An unbroken time for which a value was in a list. */
interface Stay {
  /** The entries that added it, oldest first. `since` can add a value that is already a member. */
  readonly additions: [number, ...Array<number>]
  removal: number | null
}

/** A value in another list of recipients on the chain. */
export interface Rival {
  readonly list: List
  readonly index: number
  /** Whether only the monitors of other networks use that list. */
  readonly isOfSibling: boolean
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
  readonly #mustDecide: boolean

  /**
   * @param mustDecide never to be unsure, for those who get no dead letter, such as chats. A removed value then counts too
   * long rather than too short.
   */
  constructor(primary: number, timeline: Timeline, heads: Heads, mustDecide: boolean) {
    this.#primary = primary
    this.#timeline = timeline
    this.#heads = heads
    this.#mustDecide = mustDecide
  }

  /** Whether a value counts in a list. */
  counts(list: List, index: number, rivals: ReadonlyArray<Rival>): Certainty {
    const others = rivals.flatMap((rival) => staysOf(rival.list, rival.index).map((stay) => ({ ...rival, stay })))
    const countsIn = (stay: Stay) =>
      Math.min(
        this.#covers(stay),
        ...others.map((other) => not(this.#yields(stay, other.stay, other.isOfSibling && !this.#mustDecide))),
      )
    return Math.max(NO, ...staysOf(list, index).map(countsIn))
  }

  /** Whether a value has moved from a list to one of these others, at any time. */
  hasMoved(list: List, index: number, rivals: ReadonlyArray<Rival>): boolean {
    const others = rivals.flatMap((rival) => staysOf(rival.list, rival.index))
    return staysOf(list, index).some((stay) => others.some((other) => this.#isBeforeMove(stay, other) !== null))
  }

  /** Whether a value had gone on to one of these other lists before the block, since it last left this one. */
  hasMovedOn(list: List, index: number, rivals: ReadonlyArray<Rival>): boolean {
    const last = staysOf(list, index).findLast(({ removal }) => removal !== null && this.#wasUnread(removal))
    const others = rivals.flatMap((rival) => staysOf(rival.list, rival.index))
    return last !== undefined && others.some((other) => this.#isBeforeMove(last, other) === NO)
  }

  /** Whether the block may be from before a value came here from one of these lists. It needs no marks of those. */
  mayPrecedeMove(list: List, index: number, rivals: ReadonlyArray<Rival>): boolean {
    const heads = this.#heads
    const removals = rivals.flatMap((rival) => staysOf(rival.list, rival.index).flatMap(({ removal }) => removal ?? []))
    const { additions } = staysOf(list, index).at(-1)!
    const [addition] = additions
    if (removals.length === 0 || additions.some(heads.isBackdated)) return false
    if (!heads.has(addition)) return removals.some((removal) => removal < addition)
    return this.#primary <= Math.max(heads.maxHead(addition), heads.addsFrom(addition) - 1)
  }

  /** Rules 1 and 2. */
  #covers({ additions, removal }: Stay, { removesFrom }: Pick<Timeline, "removesFrom"> = this.#timeline): Certainty {
    const primary = this.#primary
    if (!additions.some((seq) => this.#timeline.addsFrom(seq) <= primary)) return NO
    if (removal === null || primary < removesFrom(removal, primary)) return YES
    if (!this.#wasUnread(removal)) return NO
    const isAfter = (seq: number) => {
      if (this.#heads.isBackdated(seq) || primary > this.#heads.maxHead(seq)) return YES
      if (!this.#mustDecide) return UNSURE
      return primary > this.#heads.minHead(seq) ? YES : NO
    }
    return Math.min(this.#isMinedBefore(removal), Math.max(...additions.map(isAfter)))
  }

  #wasUnread(seq: number): boolean {
    return this.#primary >= this.#heads.removesFrom(seq)
  }

  #isMinedBefore(seq: number): Certainty {
    if (this.#primary > this.#heads.maxHead(seq)) return NO
    return this.#mustDecide || this.#primary <= this.#heads.minHead(seq) || !this.#wasUnread(seq) ? YES : UNSURE
  }

  /** Whether the block is from before a value joined its new list, or null if the two stays are no move. */
  #isBeforeMove({ additions: [oldAddition], removal }: Stay, { additions: [addition] }: Stay): Certainty | null {
    const heads = this.#heads
    if (removal === null || addition < oldAddition) return null
    // The value is among a new list's first ones, so only the head of its removal is known.
    if (!heads.has(addition)) return addition > removal ? YES : null
    // An addition with `afterHead` counts from its own boundary, whether that is the head or the last block read.
    const hasHead = heads.maxHead(addition) !== -1
    const head = hasHead ? heads.maxHead(addition) : heads.addsFrom(addition) - 1
    // If a later block was read before the removal, the value has simply been in both lists.
    if (addition < removal && heads.removesFrom(removal) > head + 1) return null
    if (!hasHead) return this.#primary <= head ? YES : NO
    // A block from before the removal is also from before a later addition, however little is known of that head.
    const isBeforeRemoval = !this.#wasUnread(removal) || this.#primary <= heads.minHead(removal)
    return addition > removal && isBeforeRemoval ? YES : this.#isMinedBefore(addition)
  }

  /** Rule 3: whether a stay leaves the block to one in another list. */
  #yields(stay: Stay, rival: Stay, isAcrossNetworks: boolean): Certainty {
    const isBeforeLeaving = this.#isBeforeMove(stay, rival)
    if (isBeforeLeaving !== null) {
      if (!this.#wasUnread(stay.removal!)) return NO
      return isAcrossNetworks ? UNSURE : Math.min(this.#covers(rival), not(isBeforeLeaving))
    }
    const isBeforeJoining = this.#timeline.ignoresOldLists ? null : this.#isBeforeMove(rival, stay)
    if (isBeforeJoining === null) return NO
    // The old list also keeps a block that it read before the move, when a reorg or rewind reads that again.
    const wasUnread = this.#wasUnread(rival.removal!)
    if (!wasUnread && stay.additions.some(this.#heads.isBackdated)) return NO
    // The old list has had its blocks even if the monitor that is being backfilled is newer than they are.
    if (!isAcrossNetworks || !wasUnread) return Math.min(this.#covers(rival, this.#heads), isBeforeJoining)
    const lastHead = Math.max(this.#heads.maxHead(rival.removal!), this.#heads.maxHead(stay.additions[0]))
    return this.#primary <= lastHead ? UNSURE : NO
  }
}
