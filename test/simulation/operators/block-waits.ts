/**
 * The confirmations that each block needs and has had. A block's wait is the weakest that was configured since it was
 * mined: after a change from 12 confirmations to 6 and back, the blocks of that time need 6, and later ones 12.
 */
export class BlockWaits {
  /** By hash. Orphaned blocks stay. */
  readonly #blocks = new Map<string, { wait: number; depth: number }>()

  /** Notes the chain and the configured wait. Call it after each change of either. */
  note(chain: ReadonlyArray<{ readonly number: number; readonly hash: string }>, wait: number): void {
    for (const { number, hash } of chain) {
      const block = this.#blocks.get(hash) ?? { wait, depth: 0 }
      block.depth = Math.max(block.depth, chain.at(-1)!.number - number)
      this.#blocks.set(hash, block)
    }
    for (const block of this.#blocks.values()) block.wait = Math.min(block.wait, wait)
  }

  /** A block's wait, and the most confirmations that it has had. Undefined if it was never on the chain. */
  of(hash: string): { readonly wait: number; readonly depth: number } | undefined {
    return this.#blocks.get(hash)
  }
}
