import { Array as Arrays, Effect } from "effect"
import type { Fields } from "../../../../../core/model/fields.ts"
import { fullBlockByHash, headerAt, lacks } from "../block-reads.ts"
import { receiptsOf } from "../receipts.ts"
import type { BlockId } from "../state/node-reader.ts"
import type { Answer } from "../../rpc/client.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import { optionalInteger, optionalQuantity } from "../../wire/optional.ts"
import { readTransaction } from "../../wire/transactions.ts"
import { areDigits, MalformedAnswer, readObject } from "../../wire/values.ts"

/** Full blocks per request, and concurrent requests. */
const AT_ONCE = 8
const REQUESTS = 4

export interface WantedOfBlock {
  readonly block: BlockId
  readonly hashes: ReadonlySet<string>
}

const listedIn = (block: unknown, hashes: ReadonlySet<string>) => {
  const { transactions } = readObject(block, "a block")
  if (!Array.isArray(transactions)) throw new MalformedAnswer("the transactions of a block should be a list")
  return transactions
    .map((one) => readObject(one, "a transaction"))
    .filter(({ hash }) => hashes.has(String(hash).toLowerCase()))
    .map((raw) => ({ raw, transaction: readTransaction(raw, 0)[0]! }))
}

const readBlock = Effect.fnUntraced(function* (node: RpcNode, { block, hashes }: WantedOfBlock, answer: Answer) {
  const header = yield* headerAt(node, answer, block.number)
  if (header?.hash !== block.hash) return yield* lacks(node, block.number)
  const raw = yield* Effect.fromResult(answer)
  const listed = yield* node.client.read(() => listedIn(raw, hashes))
  return { header, listed, transactions: listed.map(({ transaction }) => transaction) }
})

const readOn = Effect.fnUntraced(function* (node: RpcNode, wanted: ReadonlyArray<WantedOfBlock>) {
  const answers = yield* node.client.batch(wanted.map(({ block }) => fullBlockByHash(block.hash)))
  const blocks = yield* Effect.forEach(wanted, (one, i) => readBlock(node, one, answers[i]!))
  const receipts = yield* receiptsOf(node, blocks)
  return blocks.map(({ listed }) => {
    const found = new Map<string, Fields>()
    for (const { raw, transaction } of listed) {
      const { hash, from, to, value, input } = transaction
      const receipt = receipts.get(transaction)
      found.set(hash, {
        from,
        to,
        value,
        nonce: optionalQuantity(raw["nonce"]),
        gas_used: optionalInteger(receipt?.gasUsed),
        // Receipts from before EIP-1559 have no price.
        effective_gas_price: optionalInteger(receipt?.effectiveGasPrice ?? raw["gasPrice"]),
        input: areDigits(input, 2) ? input.toLowerCase() : null,
        status: receipt?.status ?? null,
      })
    }
    return found
  })
})

/**
 * For each block, the included fields of the wanted transactions that it lists, by hash. They are taken from the block,
 * because nodes drop their index of old transactions, and a hash does not tell the fork.
 */
export const includedTransactions = (nodes: Nodes, wanted: ReadonlyArray<WantedOfBlock>) =>
  Effect.forEach(
    Arrays.chunksOf(wanted, AT_ONCE),
    (some) => nodes.use((node) => readOn(node, some), { from: some[0].block.number }),
    { concurrency: REQUESTS },
  ).pipe(Effect.map((chunks) => chunks.flat()))
