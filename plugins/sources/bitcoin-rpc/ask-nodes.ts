import { Effect, Schema } from "effect"
import { askingNodes, type RpcNode } from "../../shared/json-rpc/index.ts"
import { transactionOf } from "./locate.ts"
import { CHAIN_INFO, ChainInfo, Hash, hashAt, Header, headerOf, orNull } from "./node.ts"
import { chainIdOf } from "./payment.ts"
import { hashText } from "./raw-block.ts"
import { bodyOn, type ChainReader } from "./reader.ts"

/** How many blocks before an orphan's height another fork may have mined its transaction. */
const EARLIER = 100

export const askNodesOf = ({ nodes, chain }: ChainReader) => {
  const isInBody = Effect.fnUntraced(function* (node: RpcNode, txid: string, block: string) {
    const { transactions } = yield* bodyOn(node, chain, yield* node.client.get(Header, headerOf(block)))
    return transactions.some(({ id }) => hashText(id) === txid)
  })

  return askingNodes(nodes, {
    isChain: (id) => Effect.succeed(id === chainIdOf(chain)),
    hashAt: ({ client }, height) => client.get(Schema.NullOr(Hash), orNull(hashAt(height))),
    // A node without `txindex` finds a transaction only if it is told the block.
    findTransaction: Effect.fnUntraced(function* (node, txid, primary) {
      const { blocks } = yield* node.client.get(ChainInfo, CHAIN_INFO)
      for (let height = Math.max(1, primary - EARLIER); height <= blocks; height++) {
        const block = yield* node.client.get(Hash, hashAt(height))
        const [answer] = yield* node.client.batch([transactionOf(txid, block)])
        // Dogecoin's nodes take no block.
        if (answer?._tag === "Success" ? answer.success !== null : yield* isInBody(node, txid, block)) return height
      }
      return null
    }),
  })
}
