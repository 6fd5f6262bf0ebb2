import { Effect } from "effect"
import type { Anchor, Cursor, SourceOutcome, SourceRefused } from "../../../../../core/plugin/index.ts"
import { compareCursors, endOf, nextOf } from "../../../../../core/plugin/index.ts"
import { changed, lacks } from "../../reading/block-reads.ts"
import type { Chain } from "../../reading/chain.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import { isUsable, type RpcNode } from "../../rpc/nodes.ts"
import type { Agreement } from "./agreement.ts"
import { compareHistory, type Comparison, type Divergence, HashWindow } from "./hash-window.ts"

type Invalidated = Extract<SourceOutcome, { readonly _tag: "Invalidated" }>

/** The most blocks that are compared in one request. */
const STEP = 32

/** Compares emitted blocks with a node's, from `highest` back to the first block that they share. */
const compareOn = Effect.fnUntraced(function* (
  chain: Chain,
  node: RpcNode,
  known: HashWindow,
  highest = Number.POSITIVE_INFINITY,
): Effect.fn.Return<Divergence, RpcFailure> {
  let rest = known.newestFirst.filter(({ primary }) => primary <= highest)
  const compared: Array<Comparison> = []
  while (rest.length > 0 && compareHistory(compared).common === undefined) {
    // Usually one of the first two is still canonical. Each request also needs one call for the head.
    const step = rest.slice(0, compared.length === 0 ? 2 : Math.min(STEP, Math.max(3, node.client.batchSize - 1)))
    const { latest, headers } = yield* chain.headersOn(
      node,
      step.map(({ primary }) => primary),
    )
    for (const [i, { primary, hash }] of step.entries())
      compared.push({ primary, ours: hash, theirs: headers[i]?.hash ?? null })
    // A node that has pruned so many blocks has no older ones either.
    if (step.length > 2 && step[0]!.primary < latest.number && headers.every((header) => header === null)) break
    rest = rest.slice(step.length).filter(({ primary }) => primary <= latest.number)
  }
  return compareHistory(compared)
})

/**
 * The outcome of a run that has found a reorg. It invalidates from the lowest height that a comparison found,
 * so that nothing of the orphaned fork stays.
 */
const invalidation = (found: ReadonlyArray<Divergence>, known: HashWindow): Invalidated => {
  const oldest = known.newestFirst.at(-1)!
  const from = Math.min(...found.map(({ common }) => common ?? oldest.primary - 1))
  const { primary, ours, theirs } = found[0]!.lowestOther!
  const proof = `block ${primary} was ${ours} and is now ${theirs}`
  const reach = found.some(({ common }) => common === undefined)
    ? `none of the recorded blocks down to ${oldest.primary} is on the chain any more`
    : `block ${from} is the newest recorded block that is still canonical`
  return { _tag: "Invalidated", from: endOf(from), cause: `reorg: ${proof}; ${reach}` }
}

/**
 * A check for a reorg. It gives null if the emitted blocks are canonical, or no reorg is confirmed
 * yet.
 */
type Check = Effect.Effect<Invalidated | null, RpcFailure | SourceRefused>

interface ForkDetectorParts {
  readonly chain: Chain
  readonly known: HashWindow
  /** The anchors in the database, which can be more than `known`. */
  readonly stored: Effect.Effect<ReadonlyArray<Anchor>>
  readonly agreement: Agreement
  /** The wait before a node is asked to confirm a reorg that no other node has seen. */
  readonly pause: Effect.Effect<void>
  /** Where the run began: after the last reorg, if there was one. */
  readonly begin: Cursor
}

/**
 * Detects reorgs of emitted blocks. Only another hash at an emitted height counts, and only when it was read
 * twice: from two nodes, or from one before and after a pause. The node must then still serve the network's chain.
 *
 * A shorter chain or a missing block is no reorg. If the first node stays on an orphaned fork while the chain
 * reorganises again, only the blocks that another node's chain lacks are rolled back.
 */
export class ForkDetector {
  readonly #parts: ForkDetectorParts
  #hasAskedAnother = false
  /** The node that last reported a reorg without confirming it, and the newest emitted block at that time. */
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
        const same = headers[0]!
        const block = headers[1]!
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

  /** The check after a node's blocks did not link to the emitted ones. Without a reorg, another node takes over. */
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
    yield* chain.nodes.confirmChain(by)
    const outcome = invalidation([found, ...earlier], known)
    // This would invalidate the whole run. The node may alternate between two forks, and may have ended the last run
    // too.
    if (reporters.length === 1 && !this.#hasAskedAnother && compareCursors(outcome.from, begin) === 0) {
      this.#hasAskedAnother = yield* this.#preferAnother(by, "every block since the last reorg is gone again")
      if (this.#hasAskedAnother) return null
    }
    const orphaned = Math.min(...[found, ...earlier].map(({ lowestOther }) => lowestOther!.primary))
    return (yield* this.#narrowed(by, outcome.from.primary, orphaned)) ?? outcome
  })

  /**
   * Narrows down where a fork begins, between the blocks `kept` and `orphaned`. A range leaves few hashes, so the fork
   * may begin anywhere between two of them. The runtime may have stored matches in between, with their anchors. Those
   * that are still canonical must not be retracted.
   */
  readonly #narrowed = Effect.fnUntraced(function* (this: ForkDetector, by: RpcNode, kept: number, orphaned: number) {
    if (orphaned - kept <= 1) return null
    const { chain, stored } = this.#parts
    // The orphaned block is compared again too. If it now seems canonical, the node has gone back to the old fork.
    const anchors = (yield* stored).filter(({ primary }) => primary > kept && primary <= orphaned)
    if (anchors.length <= 1) return null
    const between = new HashWindow(anchors.length, anchors)
    const found = yield* chain.nodes.on(by, () => compareOn(chain, by, between))
    return found.intact || found.common === undefined ? null : invalidation([found], between)
  })

  readonly #notConfirmed = Effect.fnUntraced(function* (this: ForkDetector, by: RpcNode) {
    const at = this.#parts.known.newest?.primary
    const isRepeated = this.#unconfirmed?.by === by && this.#unconfirmed.at === at
    this.#unconfirmed = { by, at }
    if (isRepeated) yield* this.#preferAnother(by, "it twice reported a reorg that it did not confirm")
    return null
  })

  /** Deprioritises a node if there is another one. Returns whether there is. */
  readonly #preferAnother = Effect.fnUntraced(function* (this: ForkDetector, by: RpcNode, reason: string) {
    const { nodes } = this.#parts.chain
    const hasAnother = nodes.list.some((other) => other !== by && isUsable(other))
    if (hasAnother) yield* nodes.bench(by, reason)
    return hasAnother
  })
}
