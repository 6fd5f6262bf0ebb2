import { Effect } from "effect"
import { NEAR_BATCH } from "../../config.ts"
import { chainChanged } from "../../reading/block-reads.ts"
import type { Chain } from "../../reading/chain.ts"
import type { Header } from "../../wire/header.ts"

/** Headers are kept this far from the head. */
export const RECENT_BLOCKS = 256

/** The headers near the head that were fetched, so that none is fetched again. */
export class RecentHeaders {
  readonly #chain: Chain
  readonly #byNumber = new Map<number, Header>()

  constructor(chain: Chain) {
    this.#chain = chain
  }

  /** Keeps the head and the headers that came with it, and forgets those that are far from it. */
  polled(latest: Header, others: ReadonlyArray<Header> = []): void {
    for (const header of [...others, latest]) this.#put(header)
    for (const number of this.#byNumber.keys())
      if (Math.abs(latest.number - number) > RECENT_BLOCKS) this.#byNumber.delete(number)
  }

  /**
   * Keeps a header, unless its block is known. A block must stay the same object, by which the early readers recognise
   * it.
   */
  #put(header: Header): void {
    if (this.at(header.number)?.hash !== header.hash) this.#byNumber.set(header.number, header)
  }

  at(number: number): Header | undefined {
    return this.#byNumber.get(number)
  }

  /** The blocks `from` to `to` on the chain that ends in `latest`, if each is known to be the parent of the next. */
  below(latest: Header, from: number, to: number): ReadonlyArray<Header> | null {
    const found: Array<Header> = []
    let at: Header | undefined = latest
    for (;;) {
      if (at.number <= to) found.push(at)
      if (at.number <= from) return found.toReversed()
      const parent = this.at(at.number - 1)
      if (parent?.hash !== at.parentHash) return null
      at = parent
    }
  }

  /** The blocks from `from` to `last`. Fetches only those that are new or were replaced. */
  readonly upTo = Effect.fnUntraced(function* (this: RecentHeaders, from: number, last: Header) {
    this.#put(last)
    const found: Array<Header> = []
    for (let number = last.number; number >= from; number--) {
      const hash = found.at(-1)?.parentHash ?? last.hash
      if (this.at(number)?.hash !== hash) {
        const lowest = Math.max(from, number - NEAR_BATCH + 1)
        let first = this.#byNumber.has(number) ? lowest : number
        while (first > lowest && !this.#byNumber.has(first - 1)) first--
        for (const header of yield* this.#chain.headers(first, number)) this.#put(header)
        if (this.at(number)!.hash !== hash) return yield* chainChanged(`block ${number} was replaced`)
      }
      found.push(this.at(number)!)
    }
    return found.toReversed()
  })
}
