import { Effect } from "effect"
import { compareCursors, type Cursor, nextOf, type SourceRefused } from "../../../../core/plugin/index.ts"
import { changed, lacks } from "../reading/block-reads.ts"
import type { Chain } from "../reading/chain.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import { isUsable, type RpcNode } from "../rpc/nodes.ts"
import type { Agreement } from "./agreement.ts"
import { compareOn, type Invalidated, invalidation } from "./common-ancestor.ts"
import type { Divergence, HashWindow } from "./hash-window.ts"

/** Null if the emitted blocks are canonical, or no reorganisation is confirmed yet. */
type Check = Effect.Effect<Invalidated | null, RpcFailure | SourceRefused>

interface ForkDetectorParts {
  readonly chain: Chain
  readonly known: HashWindow
  readonly agreement: Agreement
  /** The wait before a node is asked to confirm a reorganisation that no other node has seen. */
  readonly pause: Effect.Effect<void>
  /** Where the run began: after the last reorganisation, if there was one. */
  readonly begin: Cursor
}

/**
 * Detects reorganisations of emitted blocks. Only another hash at an emitted height counts, and only when it was read
 * twice: from two nodes, or from one before and after a pause.
 */
export class ForkDetector {
  readonly #parts: ForkDetectorParts
  #hasAskedAnother = false
  /** The node that last reported a reorganisation without confirming it, and the newest emitted block at that time. */
  #unconfirmed: { readonly by: RpcNode; readonly at: number | undefined } | undefined = undefined

  constructor(parts: ForkDetectorParts) {
    this.#parts = parts
  }

  /** Compares the emitted blocks with the chain that most nodes have. */
  readonly check: Check = Effect.gen({ self: this }, function* () {
    const { chain, known, agreement, pause } = this.#parts
    if (chain.nodes.list.length === 1) {
      if (known.newest === undefined) return null
      const first = yield* chain.nodes.use((node) => compareOn(chain, node, known))
      return first.intact ? null : yield* Effect.andThen(pause, this.#confirm(chain.nodes.list, [first]))
    }
    const { replacing, wavering } = yield* agreement.vote
    if (replacing.length === 0) return wavering === undefined ? null : yield* this.#notConfirmed(wavering)
    if (replacing.length === 1) yield* pause
    return yield* this.#confirm(replacing, [])
  })

  /**
   * The check at the start of a run. It also learns the hash of the last emitted block if none was recorded, as after a
   * rewind into a range, because the next block must link to it. The node that answers must have the newest known block.
   */
  readonly verify: Check = Effect.gen({ self: this }, function* () {
    const { chain, known, begin } = this.#parts
    const found = yield* this.check
    const { newest } = known
    const last = nextOf(begin) - 1
    if (found !== null || newest === undefined || newest.primary >= last) return found
    const block = yield* chain.nodes.use(
      Effect.fnUntraced(function* (node) {
        const { headers } = yield* chain.headersOn(node, [newest.primary, last])
        const [same, block] = [headers[0]!, headers[1]!]
        if (same === null) return yield* lacks(node, newest.primary)
        if (same.hash !== newest.hash)
          return yield* changed(node, `block ${newest.primary} is not the one that was read`)
        return block ?? (yield* lacks(node, last))
      }),
      { from: newest.primary },
    )
    known.put({ primary: last, hash: block.hash })
    return null
  })

  /** The check after a node's blocks did not link to the emitted ones. Without a reorganisation, another node takes over. */
  checkUnlinked(by: RpcNode, what: string): Check {
    return Effect.tap(this.check, (found) =>
      found === null && isUsable(by) ? this.#preferAnother(by, what) : Effect.void,
    )
  }

  /** Finds where the fork of `reporters` begins. */
  readonly #confirm = Effect.fnUntraced(function* (
    this: ForkDetector,
    reporters: ReadonlyArray<RpcNode>,
    earlier: ReadonlyArray<Divergence>,
  ) {
    const { chain, known, begin } = this.#parts
    const highest = earlier[0]?.lowestOther?.primary
    const { by, found } = yield* Effect.firstSuccessOf(
      reporters.map((by) =>
        chain.nodes.on(by, () => Effect.map(compareOn(chain, by, known, highest), (found) => ({ by, found }))),
      ),
    )
    if (found.intact) return yield* this.#notConfirmed(by)
    const outcome = invalidation([found, ...earlier], known)
    // This would invalidate the whole run. The node may alternate between two forks, and may have ended the last run
    // too.
    if (reporters.length === 1 && !this.#hasAskedAnother && compareCursors(outcome.from, begin) === 0) {
      this.#hasAskedAnother = yield* this.#preferAnother(by, "every block since the last reorganisation is gone again")
      if (this.#hasAskedAnother) return null
    }
    return outcome
  })

  readonly #notConfirmed = Effect.fnUntraced(function* (this: ForkDetector, by: RpcNode) {
    const at = this.#parts.known.newest?.primary
    const isRepeated = this.#unconfirmed?.by === by && this.#unconfirmed.at === at
    this.#unconfirmed = { by, at }
    if (isRepeated) yield* this.#preferAnother(by, "it twice reported a reorganisation that it did not confirm")
    return null
  })

  /** Benches a node if there is another one. Returns whether there is. */
  readonly #preferAnother = Effect.fnUntraced(function* (this: ForkDetector, by: RpcNode, reason: string) {
    const { nodes } = this.#parts.chain
    const hasAnother = nodes.list.some((other) => other !== by && isUsable(other))
    if (hasAnother) yield* nodes.bench(by, reason)
    return hasAnother
  })
}
