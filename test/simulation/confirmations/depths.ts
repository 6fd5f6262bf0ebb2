import type { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { headOf } from "../../../server/devnet/simulated/methods.ts"
import { EPOCH, type lagsOf, type Wait } from "./setup.ts"

/** Moves the tags of a chain, and remembers which waits each block has ever met, on whichever fork. */
export class Depths {
  readonly #chain: SimulatedChain
  /** For each hash, the most that each kind of wait has ever counted: blocks after it, or blocks from it to the tag. */
  readonly #most = new Map<string, Record<"latest" | "safe" | "finalized", number>>()

  constructor(chain: SimulatedChain, lags: ReturnType<typeof lagsOf>) {
    this.#chain = chain
    const tagAt = (lag: number) => headOf({ chain, lag: lag + (chain.head.number % EPOCH) })
    chain.watch(() => {
      chain.finalized = Math.max(chain.finalized ?? 0, tagAt(lags.finalized))
      chain.safe = Math.max(chain.finalized, tagAt(lags.safe))
      for (const { hash, number, isSkipped } of chain.fromGenesis) {
        if (isSkipped) continue
        const { latest = -1, safe = -1, finalized = -1 } = this.#most.get(hash) ?? {}
        this.#most.set(hash, {
          latest: Math.max(latest, chain.head.number - number),
          safe: Math.max(safe, chain.safe - number),
          finalized: Math.max(finalized, chain.finalized - number),
        })
      }
    })
  }

  /** The hashes of the blocks that have met a wait at some time. */
  everConfirmed(wait: Wait): ReadonlyArray<string> {
    return [...this.#most].flatMap(([hash, most]) =>
      (typeof wait === "number" ? most.latest >= wait : most[wait] >= 0) ? hash : [],
    )
  }

  /** The number of the newest block that meets a wait now. */
  newestConfirmed(wait: Wait): number {
    return typeof wait === "number" ? this.#chain.head.number - wait : (this.#chain[wait] ?? -1)
  }
}
