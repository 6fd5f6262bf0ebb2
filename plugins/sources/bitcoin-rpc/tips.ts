import { Effect } from "effect"
import type { SourceRefused } from "../../../core/plugin/index.ts"
import { askOthers } from "../../shared/blocks/heads.ts"
import { type Nodes, noteHead, type RpcFailure, type RpcNode } from "../../shared/json-rpc/index.ts"
import type { NodeHead } from "../../shared/json-rpc/old-head.ts"
import type { Tip } from "./branches.ts"
import { type Chain, standstillMs } from "./chains.ts"
import { CHAIN_INFO, ChainInfo, NO_WORK, workOf } from "./node.ts"
import { type TipVoteResult, Vote } from "./vote.ts"

export type Reading<A> = Effect.Effect<A, RpcFailure | SourceRefused>

/** The tip with the most work among those that are not outvoted. */
export interface BestTip extends Tip, Omit<TipVoteResult, "standing"> {
  /** Whether other nodes answered, and none of them with this tip. */
  readonly isContested: boolean
}

/** Describes a node's tip for the check of its age. Its time is the median of eleven blocks, so it is old from the start. */
export const nodeHeadOf = (chain: Chain, { blocks, mediantime, initialblockdownload }: ChainInfo) =>
  ({
    number: blocks,
    timestamp: mediantime ?? null,
    maxAgeMs: 2 * standstillMs(chain),
    isPublic: (isCredible) => Effect.succeed(isCredible || initialblockdownload === true),
  }) satisfies NodeHead

/** Finds the chain to follow among the nodes. */
export class Tips {
  readonly vote: Vote
  readonly #nodes: Nodes
  readonly #chain: Chain
  readonly #lastHashes = new Map<RpcNode, string>()
  #best: BestTip | null = null
  #isCurrent = false

  constructor(nodes: Nodes, chain: Chain) {
    this.vote = new Vote(nodes)
    this.#nodes = nodes
    this.#chain = chain
  }

  readonly #askTip = Effect.fnUntraced(function* (this: Tips, node: RpcNode) {
    const info = yield* node.client.get(ChainInfo, CHAIN_INFO)
    if (info.chainwork === undefined) return yield* node.client.failure("malformed", NO_WORK)
    if (info.bestblockhash !== this.#lastHashes.get(node)) yield* this.#nodes.confirmChain(node)
    this.#lastHashes.set(node, info.bestblockhash)
    node.lowest = info.pruneheight ?? 0
    yield* noteHead(node, info.blocks)
    return { ...info, node }
  })

  /** Finds the best tip. It asks all nodes that are not deprioritised, or else one that is. */
  readonly poll: Reading<BestTip> = Effect.gen({ self: this }, function* () {
    const nodes = this.#nodes
    const askTip = (node: RpcNode) => this.#askTip(node)
    const first = yield* nodes.use(askTip)
    const others = yield* askOthers(nodes, first.node, askTip, ({ health }) => !health.benched)
    // Between forks of equal work, changing sides would retract in vain.
    const isKept = (tip: Tip) => Number(tip.bestblockhash === this.#best?.bestblockhash)
    const sorted = [first, ...others].toSorted((a, b) => Number(workOf(b) - workOf(a)) || isKept(b) - isKept(a))
    const { standing: tips, ...verdict } = yield* this.vote.count(sorted)
    const best = tips[0]!
    for (const { node, blocks } of tips) node.trouble.lags(blocks < best.blocks - 1)
    const agreeing = tips.filter(({ bestblockhash }) => bestblockhash === best.bestblockhash)
    this.#isCurrent = true
    return (this.#best = { ...best, ...verdict, isContested: tips.length > 1 && agreeing.length === 1 })
  })

  /** Reads with the last polled tip, if that reaches `height`. After a failure, the next read polls again. */
  with<A>(height: number, read: (tip: BestTip) => Reading<A>): Reading<A> {
    return Effect.suspend(() =>
      this.#isCurrent && this.#best!.blocks >= height ? Effect.succeed(this.#best!) : this.poll,
    ).pipe(
      Effect.flatMap(read),
      Effect.tapError(() => Effect.sync(() => (this.#isCurrent = false))),
    )
  }

  /** Says that the node knows of more blocks than it has; otherwise null. A local chain is always called old. */
  syncing({ node, blocks, headers = blocks, initialblockdownload }: Tip): string | null {
    if (headers <= blocks + 1 && !(initialblockdownload && this.#chain.network !== "local")) return null
    return `${node.client.label} is syncing: it is at block ${blocks}${headers > blocks ? ` of ${headers}` : ""}`
  }
}
