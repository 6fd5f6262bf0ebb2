import type { NodeFault, RpcCall } from "../fault.ts"
import { answer, type Filter, headOf, type MethodAnswer, type View } from "../methods.ts"
import { Random } from "../random.ts"
import { onBlocks, onLogs } from "./answers.ts"

/** Hides the logs and receipts of some blocks, and keeps their headers. */
const withoutLogs = (
  call: RpcCall,
  view: View,
  given: () => MethodAnswer,
  lacks: (block: number) => boolean,
): MethodAnswer => {
  if (
    call.method === "eth_getBlockReceipts" &&
    lacks(view.chain.byHash(call.params[0])?.number ?? Number(call.params[0]))
  )
    return { result: null }
  if (call.method !== "eth_getTransactionReceipt")
    return onLogs((logs) => logs.filter(({ blockNumber }) => !lacks(Number(blockNumber))))(call, view, given)
  const answered = given()
  const receipt = "result" in answered ? (answered.result as { readonly blockNumber: string } | null) : null
  return receipt !== null && lacks(Number(receipt.blockNumber)) ? { result: null } : answered
}

/**
 * A node that refuses `eth_getLogs` without an address.
 * Response: The logs come from receipts.
 */
export const needsAddress = (): NodeFault => ({
  name: "needs-address",
  says: "refuses eth_getLogs without an address",
  answer: ({ method, params }, _, given) =>
    method === "eth_getLogs" && params[0].address === undefined
      ? { error: { code: -32701, message: "Please specify an address in your request" } }
      : given(),
})

/**
 * A node that refuses every `eth_getLogs` in the words and with the code of a rate limit, as BNB Chain's public nodes
 * do.
 * Response: The logs come from receipts.
 */
export const noLogs = (): NodeFault => ({
  name: "no-logs",
  says: "refuses every eth_getLogs",
  answer: ({ method }, _, given) =>
    method === "eth_getLogs" ? { error: { code: -32005, message: "limit exceeded" } } : given(),
})

/**
 * A node that refuses a filter with more than `max` addresses or values of a topic.
 * Response: The logs come from receipts.
 */
export const filterLimit = (max: number): NodeFault => ({
  name: "filter-limit",
  says: `refuses filters with more than ${max} addresses or values of a topic`,
  answer: ({ method, params: [filter] }, _, given) =>
    method === "eth_getLogs" && [filter.address, ...(filter.topics ?? [])].some((list) => [list].flat().length > max)
      ? { error: { code: -32000, message: "exceed max addresses or topics per search position" } }
      : given(),
})

/**
 * Keeps all headers, but only the logs of the newest `kept` blocks.
 * Response: The source finds the boundary and reads earlier blocks from other nodes. Without any, it stops before the gap.
 */
export const prunedLogs = (kept: number): NodeFault => ({
  name: "pruned-logs",
  says: `returns [] for the logs of all but the newest ${kept} blocks`,
  answer: (call, view, given) => withoutLogs(call, view, given, (block) => block <= headOf(view) - kept),
})

/**
 * A node that finds only the logs of its newest `kept` blocks if a query names an address or topics, as erigon does.
 * Response: The source finds the boundary and reads earlier blocks from other nodes. Without any, it stops before the
 * gap.
 */
export const prunedLogIndex = (kept: number): NodeFault => ({
  name: "pruned-log-index",
  says: `answers [] to filtered queries for all but the newest ${kept} blocks`,
  answer: (call, view, given) =>
    call.params[0]?.address === undefined && call.params[0]?.topics === undefined
      ? given()
      : withoutLogs(call, view, given, (block) => block <= headOf(view) - kept),
})

/**
 * Keeps all logs and block receipts, as geth does with a limited transaction history.
 * Response: Its logs are still used.
 */
export const shortTransactionIndex = (kept: number): NodeFault => ({
  name: "short-transaction-index",
  says: `finds receipts by hash only in the newest ${kept} blocks`,
  answer: (call, view, given) =>
    call.method === "eth_getTransactionReceipt"
      ? withoutLogs(call, view, given, (block) => block <= headOf(view) - kept)
      : given(),
})

/**
 * Hides the logs of a block from the first answer that has them.
 * Response: A range is accepted only if the same request returns a probe log, an older log.
 */
export const hidesOnce = (isHidden: (block: number, filter: Filter) => boolean): NodeFault => {
  const hidden = new Set<number>()
  return {
    name: "hides-once",
    says: "sends the first call for some logs to a machine that lacks them",
    answer: onLogs((logs, filter) => {
      const blocks = logs.map(({ blockNumber }) => Number(blockNumber))
      const lacking = blocks.filter((block) => isHidden(block, filter) && !hidden.has(block))
      for (const block of lacking) hidden.add(block)
      return logs.filter((_, i) => !lacking.includes(blocks[i]!))
    }),
  }
}

/**
 * Lacks the logs of each new head for the first calls that ask for logs or receipts.
 * Response: The source waits for the logs or tries another node.
 */
export const lateLogs = (calls: number): NodeFault => {
  let head = ""
  let left = 0
  return {
    name: "late-logs",
    says: "has the header of a block before its logs",
    answer: (call, view, given) => {
      if (call.method !== "eth_getLogs" && call.method !== "eth_getBlockReceipts") return given()
      if (head !== view.chain.head.hash) [head, left] = [view.chain.head.hash, calls]
      return left-- > 0 ? withoutLogs(call, view, given, (block) => block === headOf(view)) : given()
    },
  }
}

/**
 * A load balancer that sends some requests, or some calls, to a node that lacks the newest block.
 * Response: An empty result is accepted only from a node that has the block.
 */
export const lateBackend = (seed: number, routes: "request" | "call"): NodeFault => {
  const random = new Random(seed, "late backend")
  let isLate = false
  const route = (): undefined => {
    isLate = random.chance(0.4)
  }
  return {
    name: "late-backend",
    says: `sends some ${routes}s to a late node, which answers [] for a hash that it does not know`,
    respond: route,
    answer: ({ method, params }, view, given) => {
      if (routes === "call") route()
      const { chain, lag, blockTimestamps, tags } = view
      const answered = isLate ? answer({ chain, lag: lag + 1, blockTimestamps, tags }, method, params) : given()
      return "error" in answered && answered.error.message === "unknown block" ? { result: [] } : answered
    },
  }
}

/**
 * A gateway that serves logs from a replica which is some blocks behind, and all else from a node that is not.
 * Response: Near the head, an empty answer counts only up to the newest log of any contract that the replica has shown.
 */
export const laggingLogs = (blocks: number): NodeFault => ({
  name: "lagging-logs",
  says: `sends eth_getLogs to a replica that is ${blocks} blocks behind`,
  answer: (call, view, given) =>
    onLogs((logs) => logs.filter(({ blockNumber }) => Number(blockNumber) <= headOf(view) - blocks))(call, view, given),
})

/**
 * Sets 70 % of the bits in every bloom that is not empty, as busy blocks of mainnet have.
 * Response: New blocks are read without a filter.
 */
export const crowdedBlooms = (): NodeFault => ({
  name: "crowded-blooms",
  says: "returns blooms with 70 % of the bits set",
  answer: onBlocks((block) => {
    const bloom = Buffer.from(String(block["logsBloom"]).slice(2), "hex")
    if (bloom.every((byte) => byte === 0)) return block
    const random = new Random(0, String(block["hash"]))
    for (let bit = 0; bit < 8 * bloom.length; bit++) if (random.chance(0.7)) bloom[bit >> 3]! |= 1 << (bit & 7)
    return { ...block, logsBloom: `0x${bloom.toString("hex")}` }
  }),
})
