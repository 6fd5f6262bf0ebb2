import { Array as Arrays, Effect } from "effect"
import type { Fields } from "../../../../../core/plugin/index.ts"
import type { Answer } from "../../rpc/client.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { receiptOfCall, type TransactionReceipt } from "../../wire/receipt.ts"
import { readTransaction, type Transaction } from "../../wire/transactions.ts"
import { areDigits, MalformedAnswer, optionalInteger, optionalQuantity, readObject } from "../../wire/values.ts"
import { fullBlockByHash, headerAt, lacks } from "../block-reads.ts"
import type { Block } from "../blocks.ts"
import type { Chain } from "../chain.ts"
import { receiptsOf } from "../receipts.ts"
import { byBlock, type Draft, fieldAt } from "./draft.ts"

/** Full blocks per request. */
const AT_ONCE = 8

const hashOf = (draft: Draft) => fieldAt(draft, "transaction.hash") as string

/** Sets the fields of both `transaction` and `gas`. A match shows only those that its selector includes. */
const include = ({ fields }: Draft, transaction: Transaction, receipt?: TransactionReceipt) => {
  const { from, to, value, input, nonce, gasPrice } = transaction
  fields["transaction"] = {
    ...(fields["transaction"] as Fields),
    from,
    to,
    value,
    nonce: optionalQuantity(nonce),
    gas_used: optionalInteger(receipt?.gasUsed),
    // Receipts from before EIP-1559 have no price.
    effective_gas_price: optionalInteger(receipt?.effectiveGasPrice ?? gasPrice),
    input: areDigits(input, 2) ? input.toLowerCase() : null,
    status: receipt === undefined ? null : receiptOfCall(receipt, transaction).status,
    gas_limit: optionalInteger(transaction.gas),
    gas_price: optionalInteger(gasPrice),
    max_fee_per_gas: optionalInteger(transaction.maxFeePerGas),
    max_priority_fee_per_gas: optionalInteger(transaction.maxPriorityFeePerGas),
  }
}

const listedIn = (block: unknown, wanted: ReadonlyMap<string, unknown>) => {
  const { transactions } = readObject(block, "a block")
  if (!Array.isArray(transactions)) throw new MalformedAnswer("the transactions of a block should be a list")
  return transactions
    .filter((one) => wanted.has(String(readObject(one, "a transaction")["hash"]).toLowerCase()))
    .map((one) => readTransaction(one, 0)[0]!)
}

const readBlock = Effect.fnUntraced(function* (node: RpcNode, drafts: ReadonlyArray<Draft>, answer: Answer) {
  const { number, hash } = drafts[0]!.block
  const header = yield* headerAt(node, answer, number)
  if (header?.hash !== hash) return yield* lacks(node, number)
  const raw = yield* Effect.fromResult(answer)
  const wanted = Map.groupBy(drafts, hashOf)
  return { header, wanted, transactions: yield* node.client.read(() => listedIn(raw, wanted)) }
})

/**
 * Reads the transactions and receipts of events from one node, and adds them to the events. It asks for whole blocks,
 * because nodes drop their index of old transactions, and a hash does not tell the fork.
 */
const readOn = Effect.fnUntraced(function* (node: RpcNode, groups: ReadonlyArray<ReadonlyArray<Draft>>) {
  const answers = yield* node.client.batch(groups.map(([first]) => fullBlockByHash(first!.block.hash)))
  const blocks = yield* Effect.forEach(groups, (drafts, i) => readBlock(node, drafts, answers[i]!))
  const receipts = yield* receiptsOf(node, blocks)
  for (const { wanted, transactions } of blocks)
    for (const transaction of transactions)
      for (const draft of wanted.get(transaction.hash)!) include(draft, transaction, receipts.get(transaction))
})

/** Completes `transaction` in events. Nodes are asked only for the transactions that `blocks` lack. */
export const addTransactions = Effect.fnUntraced(function* (
  { nodes, window }: Chain,
  drafts: ReadonlyArray<Draft>,
  blocks: ReadonlyArray<Block>,
) {
  if (drafts.length === 0) return
  const known = new Map(
    blocks.flatMap(({ header, transactions }) =>
      transactions
        .filter(({ transaction }) => transaction.call === 0)
        .map((one) => [header.hash + one.transaction.hash, one]),
    ),
  )
  const missing: Array<Draft> = []
  for (const draft of drafts.filter(({ fields }) => fields["transaction"] !== null)) {
    const found = known.get(draft.block.hash + hashOf(draft))
    if (found === undefined) missing.push(draft)
    else include(draft, found.transaction, found.receipt)
  }
  yield* window.forEach("transactions", Arrays.chunksOf(byBlock(missing), AT_ONCE), (groups) =>
    nodes.use((node) => readOn(node, groups), { from: groups[0][0]!.block.number }),
  )
})
