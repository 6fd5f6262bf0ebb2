import { Effect } from "effect"
import { endOf, type SourceOutcome } from "../../../../core/plugin/index.ts"
import type { Chain } from "../reading/chain.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import { compareHistory, type Comparison, type Divergence, type HashWindow } from "./hash-window.ts"

export type Invalidated = Extract<SourceOutcome, { readonly _tag: "Invalidated" }>

/** The most blocks that are compared in one request. */
const STEP = 32

/** Compares emitted blocks with a node's, from `highest` back to the first block that they share. */
export const compareOn = Effect.fnUntraced(function* (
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
    rest = rest.slice(step.length).filter(({ primary }) => primary <= latest.number)
  }
  return compareHistory(compared)
})

/** Invalidates from the lowest height that a comparison found, so that nothing of the orphaned fork stays. */
export const invalidation = (found: ReadonlyArray<Divergence>, known: HashWindow): Invalidated => {
  const oldest = known.newestFirst.at(-1)!
  const from = Math.min(...found.map(({ common }) => common ?? oldest.primary - 1))
  const { primary, ours, theirs } = found[0]!.lowestOther!
  const proof = `block ${primary} was ${ours} and is now ${theirs}`
  const reach = found.some(({ common }) => common === undefined)
    ? `none of the recorded blocks down to ${oldest.primary} is on the chain any more`
    : `block ${from} is the newest recorded one that still is on the chain`
  return { _tag: "Invalidated", from: endOf(from), cause: `reorganisation: ${proof}; ${reach}` }
}
