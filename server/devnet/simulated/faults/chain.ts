import { createHash } from "node:crypto"
import type { NodeFault } from "../fault.ts"
import { answer, headOf, type View } from "../methods.ts"
import { shareOf } from "../random.ts"
import type { ChainView, SimulatedBlock } from "../view.ts"
import { asksForHead, onBlocks } from "./answers.ts"

/**
 * A node that always lags by so many blocks.
 * Response: A shorter chain retracts nothing. A range is accepted only if its last block is in the same response.
 */
export const staysBehind = (blocks = 25): NodeFault => ({
  name: "stays-behind",
  says: `lags by ${blocks} blocks`,
  view: (view) => ({ ...pick(view), lag: view.lag + blocks }),
})

/** Copies the keys of a view into a plain object. A view may be the node itself, which cannot be spread. */
export const pick = ({ chain, lag, blockTimestamps, tags, dialect }: View): View => ({
  chain,
  lag,
  blockTimestamps,
  tags,
  dialect,
})

/**
 * Freezes the chain as it was at the first request.
 * Response: It is deprioritised until it catches up.
 */
export const standsStill = (): NodeFault => {
  let then: ChainView | undefined
  return {
    name: "stands-still",
    says: "is stuck at an old head",
    view: (view) => ({ ...pick(view), chain: (then ??= view.chain.replacedBy([])) }),
  }
}

/**
 * A load balancer: one machine reports the head, and a lagging one serves all other calls.
 * Response: Near the head, the logs of a single block are requested by its hash. A range is accepted only if its last
 * block is in the same response.
 */
export const twoMachines = (blocks = 25): NodeFault => ({
  name: "two-machines",
  says: `reports its head, but serves other calls from a machine that lags by ${blocks} blocks`,
  answer: (call, view, given) =>
    asksForHead(call) ? given() : answer({ ...pick(view), lag: view.lag + blocks }, call.method, call.params),
})

/**
 * A node that advances its head several blocks at a time.
 * Response: Blocks are linked by parent hash, and gaps are fetched.
 */
export const headJumps = (by = 3): NodeFault => ({
  name: "head-jumps",
  says: `advances its head ${by} blocks at a time`,
  view: (view) => ({ ...pick(view), lag: view.lag + (headOf(view) % by) }),
})

/**
 * Every other head is stale, so heads repeat, arrive late and go down.
 * Response: Blocks are linked by parent hash, and gaps are fetched.
 */
export const headFlickers = (blocks = 2): NodeFault => {
  let asked = 0
  return {
    name: "head-flickers",
    says: "alternates between its newest block and an older one",
    answer: (call, view, given) =>
      asksForHead(call) && asked++ % 2 === 1
        ? answer({ ...pick(view), lag: view.lag + blocks }, call.method, call.params)
        : given(),
  }
}

/**
 * Claims a head that no chain has.
 * Response: It is deprioritised unless it serves that block. The source does not wait for the false head, and does not use
 * it for confirmations or `start`.
 */
export const inventedHead = (ahead = 1000): NodeFault => ({
  name: "invented-head",
  says: `claims a head ${ahead} blocks above the chain's`,
  answer: (call, view, given) => {
    if (!asksForHead(call)) return given()
    const number = `0x${(headOf(view) + ahead).toString(16)}`
    if (call.method === "eth_blockNumber") return { result: number }
    const { result } = given() as { readonly result: object }
    return { result: { ...result, number, hash: otherHash(`${number} head`), parentHash: otherHash(number) } }
  },
})

const otherHash = (text: string): string => `0x${createHash("sha256").update(text).digest("hex")}`

export const unknownHashes = (): NodeFault => ({
  name: "unknown-hashes",
  says: "cannot find blocks by hash",
  answer: ({ method, params }, _, given) => {
    if (method === "eth_getBlockByHash") return { result: null }
    return method === "eth_getLogs" && params[0].blockHash !== undefined
      ? { error: { code: -32000, message: "unknown block" } }
      : given()
  },
})

/**
 * A node that sometimes returns its head with a wrong hash.
 * Response: A second read must confirm a reorg, from another node if possible.
 */
export const otherHashes = (seed: number, share = 0.3): NodeFault => {
  let asked = 0
  return {
    name: "other-hashes",
    says: "sometimes returns its head with a wrong hash",
    answer: (call, view, given) =>
      call.method === "eth_getBlockByNumber" && asksForHead(call) && shareOf(`${seed} ${asked++}`) < share
        ? onBlocks((block) => ({ ...block, hash: otherHash(`${String(block["hash"])} ${seed}`) }))(call, view, given)
        : given(),
  }
}

/**
 * Serves an invented fork that branches off `depth` blocks before the current head and grows with the chain.
 * Response: It loses the vote to a majority, or to a node that has the emitted blocks. In a tie, `error` reports it.
 */
export const ownFork = (seed: number, depth = 3): NodeFault => {
  let first: number | undefined
  let made: { readonly head: string; readonly fork: ChainView } | undefined
  const twist = (chain: ChainView, begin: number): ChainView => {
    const blocks: Array<SimulatedBlock> = []
    for (let number = begin; number <= chain.head.number; number++) {
      const block = chain.at(number)!
      const parentHash = blocks.at(-1)?.hash ?? block.parentHash
      blocks.push({
        ...block,
        parentHash,
        hash: block.isSkipped ? parentHash : otherHash(`${block.hash} ${parentHash} ${seed}`),
      })
    }
    return chain.replacedBy(blocks)
  }
  return {
    name: "own-fork",
    says: `serves a fork of its own, ${depth} blocks deep when it began`,
    view: (view) => {
      const { chain } = view
      first ??= Math.max(1, chain.head.number - depth + 1)
      if (made?.head !== chain.head.hash) made = { head: chain.head.hash, fork: twist(chain, first) }
      return { ...pick(view), chain: made.fork }
    },
  }
}

/**
 * Serves another chain under another id.
 * Response: It is excluded, and probed until it serves the right chain. If it is the only node, the network waits and sets
 * `error`. The chain id is checked before a reorg counts, before the first block is read, and when the head
 * jumps. A copy of the chain with another id goes unnoticed while its blocks continue those that were read.
 */
export const otherChain = (chain: ChainView): NodeFault => ({
  name: "other-chain",
  says: `serves chain ${chain.chainId}`,
  view: (view) => ({ ...pick(view), chain }),
})

const lowestOf = (params: ReadonlyArray<any>): number =>
  Number(typeof params[0] === "object" ? (params[0].fromBlock ?? Number.NaN) : params[0])

/**
 * Lacks the blocks before `below`, and returns either errors or empty results for them.
 * Response: A missing block is not treated as empty. Other nodes are tried, and a reported boundary is remembered.
 */
export const pruned = (below: number, says: "nothing" | "an error" = "nothing"): NodeFault => ({
  name: says === "nothing" ? "pruned-silently" : "pruned",
  says:
    says === "nothing"
      ? `lacks the blocks before ${below}, and returns empty results for them`
      : `lacks the blocks before ${below}, and returns errors for them`,
  answer: ({ method, params }, _, given) => {
    const asked = lowestOf(params)
    if (!(asked < below)) return given()
    if (says === "an error")
      return {
        error: {
          code: -32000,
          message: `height is not available (requested height: ${asked}, base height: ${below})`,
        },
      }
    if (method !== "eth_getLogs") return { result: null }
    const { result } = given() as { readonly result: ReadonlyArray<any> }
    return { result: result.filter(({ blockNumber }) => Number(blockNumber) >= below) }
  },
})

/**
 * Returns an error or null for `safe` and `finalized`.
 * Response: A fixed depth replaces the tag.
 */
export const unknownTags = (answered: "an error" | "null" = "an error"): NodeFault => ({
  name: "unknown-tags",
  says: "does not know the blocks `safe` and `finalized`",
  answer: ({ params }, _, given) => {
    if (params[0] !== "safe" && params[0] !== "finalized") return given()
    return answered === "null"
      ? { result: null }
      : { error: { code: -32602, message: `invalid block tag ${params[0]}` } }
  },
})

/**
 * Every other response for `safe` and `finalized` is `blocks` lower.
 * Response: Nothing is rolled back.
 */
export const tagsGoDown = (blocks = 10): NodeFault => {
  let asked = 0
  return {
    name: "tags-go-down",
    says: "sometimes reports lower `safe` and `finalized` blocks",
    answer: (call, view, given) => {
      const tag = call.params[0]
      const number = tag === "safe" ? view.chain.safe : tag === "finalized" ? view.chain.finalized : null
      if (number === null || asked++ % 2 === 0) return given()
      return answer(view, call.method, [`0x${Math.max(0, number - blocks).toString(16)}`, ...call.params.slice(1)])
    },
  }
}

const ofOtherBlock = (receipt: object) => ({ ...receipt, blockHash: otherHash("receipts") })

/**
 * A node that returns receipts of another block.
 * Response: Such receipts are rejected.
 */
export const otherReceipts = (): NodeFault => ({
  name: "other-receipts",
  says: "returns receipts of another block",
  answer: ({ method }, _, given) => {
    const one = given()
    if (!("result" in one) || one.result === null) return one
    if (method === "eth_getTransactionReceipt") return { result: ofOtherBlock(one.result as object) }
    if (method === "eth_getBlockReceipts") return { result: (one.result as ReadonlyArray<object>).map(ofOtherBlock) }
    return one
  },
})
