/*
 * Which list's ledger must get a payment, after its recipient was added, removed and moved without any option.
 *
 * 1. A removed address keeps the blocks that were mined while it was listed.
 * 2. An added address counts in all unread blocks.
 * 3. The earlier head of a move divides the blocks between its two lists.
 *
 * Either result is accepted only where it depends on when a block was read. Two credits never are.
 */
import type { Block } from "../chains/chain.ts"
import { nameOf } from "../oracle.ts"

export const LISTS = ["customers", "company"] as const

export type ListId = (typeof LISTS)[number]

/** Where the chain and the network stood at a change. */
export interface Moment {
  readonly head: number
  /** Whether the network was reading, so that it knows the head. Otherwise it has only the times of the blocks. */
  readonly isExact: boolean
  /** The last block that the network may take for older than the change. */
  lastPossibleHead: number
  /** The last block that the network may have read. */
  readonly readable: number
}

/** A time for which an address was in a list. */
interface Stay {
  readonly list: ListId
  /** Null for a list's first values. */
  readonly added: Moment | null
  removed: Moment | null
}

/** A payment that a ledger holds, by the name that `nameOf` gives it. */
export interface Credit {
  readonly list: ListId
  readonly name: string
}

export class ListOracle {
  /** The stays of each customer, oldest first. They never overlap. */
  readonly #stays = new Map<number, Array<Stay>>()

  listOf(customer: number): ListId | null {
    const last = this.#stays.get(customer)?.at(-1)
    return last?.removed === null ? last.list : null
  }

  /** Notes that a customer leaves any list, and joins this one. A move that adds first counts from its addition. */
  note(customer: number, list: ListId | null, moment: Moment | null): void {
    const stays = this.#stays.get(customer) ?? []
    this.#stays.set(customer, stays)
    if (this.listOf(customer) !== null) stays.at(-1)!.removed = moment
    if (list !== null) stays.push({ list, added: moment, removed: null })
  }

  /** How the credits differ from the chain, once all its payments are confirmed. */
  *differences(blocks: ReadonlyArray<Block>, credits: ReadonlyArray<Credit>): Generator<string> {
    const unexplained = Map.groupBy(credits, ({ name }) => name)
    for (const block of blocks) {
      for (const { customer, amount } of block.transfers) {
        const name = nameOf({ block, value: `${amount}` })
        const got = (unexplained.get(name) ?? []).map(({ list }) => list)
        unexplained.delete(name)
        const { allowed, isDue } = this.#judge(customer, block.number)
        const told = `${name}, of customer ${customer}, went to [${got.join()}], and may go to [${[...allowed].join()}]`
        if (got.length > 1) yield `doubled: ${told}`
        else if (got.some((list) => !allowed.has(list))) yield `invented: ${told}`
        else if (got.length === 0 && isDue) yield `lost: ${told}`
      }
    }
    for (const name of unexplained.keys()) yield `orphaned: ${name}`
  }

  /** The lists that may get a payment, and whether one of them must. */
  #judge(customer: number, block: number) {
    const allowed = new Set<ListId>()
    for (const { list, added, removed } of this.#stays.get(customer) ?? []) {
      if (removed !== null && block > removed.lastPossibleHead) continue
      if (added === null || block > added.head) {
        allowed.add(list)
        if (removed === null || block <= removed.head) return { allowed, isDue: true }
      } else if (removed === null) return { allowed: allowed.add(list), isDue: block > added.readable }
      else if (block <= removed.readable || !added.isExact) allowed.add(list)
    }
    return { allowed, isDue: false }
  }
}
