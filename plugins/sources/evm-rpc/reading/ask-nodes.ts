import { Array, Effect, Schema } from "effect"
import { askingNodes } from "../../../shared/json-rpc/index.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import { readReceipt, transactionReceipt } from "../wire/receipt.ts"
import { blockByNumber } from "./block-reads.ts"
import type { Chain } from "./chain.ts"

/** How many blocks on each side of an orphan's height are searched for its transaction, and how many in all at most. */
const SEARCH = { around: 32, most: 4_096, step: 16 }

const Listed = Schema.Struct({ transactions: Schema.Array(Schema.String) })

const receiptOf = ({ client }: RpcNode, hash: string) =>
  client.getWith(transactionReceipt(hash), (answer) => (answer == null ? null : readReceipt(answer)))

/**
 * Searches the blocks for a transaction without a receipt, because a node also answers null beyond its index. Later blocks
 * are left to that index, once it has found another transaction of these.
 */
const search = Effect.fnUntraced(function* (chain: Chain, node: RpcNode, hash: string, primary: number) {
  const { latest } = yield* chain.headersOn(node, [])
  let isIndexed = false
  for (let from = Math.max(0, primary - SEARCH.around); from <= latest.number; from += SEARCH.step) {
    if (isIndexed && from > primary + SEARCH.around) break
    if (from > primary + SEARCH.most)
      return yield* node.client.failure("missing", `it finds no transactions as old as block ${primary}`)
    const numbers = Array.range(from, Math.min(latest.number, from + SEARCH.step - 1))
    const blocks = yield* node.client.getAll(Listed, numbers.map(blockByNumber))
    const at = blocks.findIndex(({ transactions }) => transactions.some((other) => other.toLowerCase() === hash))
    if (at !== -1) return numbers[at]!
    const hashes = blocks.flatMap(({ transactions }) => transactions)
    isIndexed ||= hashes.length > 0 && (yield* receiptOf(node, hashes.at(-1)!)) !== null
  }
  return null
})

export const askNodesOf = (chain: Chain) => {
  const hashAt = (node: RpcNode, number: number) =>
    Effect.map(chain.headersOn(node, [number]), ({ headers }) => headers[0]?.hash ?? null)
  return askingNodes(chain.nodes, {
    isChain: (id) => Effect.succeed(id === `eip155:${chain.chainId}`),
    hashAt,
    findTransaction: Effect.fnUntraced(function* (node, hash, primary) {
      const receipt = yield* receiptOf(node, hash)
      const isCanonical =
        receipt?.blockNumber != null && (yield* hashAt(node, receipt.blockNumber)) === receipt.blockHash
      if (!isCanonical) return yield* search(chain, node, hash, primary)
      return receipt.status === "reverted" ? null : receipt.blockNumber
    }),
  })
}
