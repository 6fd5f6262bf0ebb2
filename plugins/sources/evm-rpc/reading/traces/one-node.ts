import { Effect } from "effect"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { type BlockTrace, keptOf } from "../../traces/block-trace.ts"
import type { TransactionTrace } from "../../traces/frames.ts"
import type { TraceMethod } from "../../traces/methods.ts"
import { isTooHeavy, refusalOf } from "../../traces/refusals.ts"
import { type Header, readHeader } from "../../wire/header.ts"
import { readTransactions, type Transaction } from "../../wire/transactions.ts"
import { ZERO_ADDRESS } from "../../wire/values.ts"
import { changed, fullBlockByNumber, lacks } from "../block-reads.ts"
import { receiptsOf } from "../receipts.ts"
import { keepBlock, type ListedHeader } from "./shared-blocks.ts"

/** Concurrent requests for the traces of single transactions. */
const AT_ONCE = 4

/** Polygon lists its state syncs as transactions, and most of its nodes do not trace them. */
const isStateSync = ({ from, to }: Transaction): boolean => from === ZERO_ADDRESS && (to ?? from) === ZERO_ADDRESS

/** The block's transactions by hash. Read by number, which also proves that the node is on the block's fork. */
const transactionsOf = Effect.fnUntraced(function* (node: RpcNode, { number, hash }: Header) {
  const block = yield* node.client.call(fullBlockByNumber(number))
  const header = yield* node.client.read(() => readHeader(block))
  if (header === null) return yield* lacks(node, number)
  if (header.hash !== hash) return yield* changed(node, `the node has another block ${number}`)
  const transactions = yield* node.client.read(() => readTransactions(block))
  keepBlock(node, hash, block)
  return Map.groupBy(transactions, (transaction) => transaction.hash)
})

/** The transactions that the node listed earlier, if the traces name the block and exactly these. */
const listedEarlier = (node: RpcNode, { listing }: ListedHeader, traces: ReadonlyArray<TransactionTrace>) => {
  if (listing?.by !== node || traces.some(({ blockHash }) => blockHash === null)) return null
  const listed = Map.groupBy(listing.transactions, ({ hash }) => hash)
  return new Set(traces.map(({ hash }) => hash)).symmetricDifference(listed).size === 0 ? listed : null
}

const traceSingly = Effect.fnUntraced(function* (node: RpcNode, method: TraceMethod, header: Header) {
  const { call, read } = node.client
  const traces = yield* Effect.forEach(
    [...(yield* transactionsOf(node, header))].filter(([, own]) => !own.some(isStateSync)),
    ([hash]) =>
      Effect.flatMap(call(method.ofTransaction(hash)), (answer) => read(() => method.readTransaction(answer, hash))),
    { concurrency: AT_ONCE },
  )
  return traces.flat()
})

/** Older nodes name no transaction. Their traces count by position, if there is one for each. */
const byHash = (traces: ReadonlyArray<TransactionTrace>, ...orders: ReadonlyArray<ReadonlyArray<string>>) => {
  const order = orders.find(({ length }) => length === traces.length)
  return new Map(traces.map((trace, i) => [trace.hash ?? order?.[i], trace]))
}

/** Traces a block with one method of one node. Fails unless the trace covers every transaction that ran. */
export const traceOn = Effect.fnUntraced(function* (
  node: RpcNode,
  method: TraceMethod,
  header: ListedHeader,
  functions: ReadonlySet<string>,
): Effect.fn.Return<BlockTrace, RpcFailure> {
  const { client } = node
  const answered = yield* client.call(method.ofBlock(header)).pipe(
    Effect.flatMap((answer) => client.read(() => method.readBlock(answer, header))),
    Effect.catchIf(isTooHeavy, (heavy) =>
      // A node that lacks the method for transactions still has the one for blocks.
      Effect.mapError(traceSingly(node, method, header), (failure) =>
        refusalOf(node, failure) === "unsupported" ? heavy : failure,
      ),
    ),
  )
  if (answered.some(({ blockHash }) => (blockHash ?? header.hash) !== header.hash))
    return yield* changed(node, `${method.name} returned the trace of another block ${header.number}`)
  const listed = listedEarlier(node, header, answered) ?? (yield* transactionsOf(node, header))
  const expected = [...listed.values()].filter((own) => !own.some(isStateSync))
  const traces = byHash(
    answered,
    [...listed.keys()],
    expected.map(([first]) => first!.hash),
  )
  for (const untraced of expected.filter(([first]) => !traces.has(first!.hash))) {
    const [ran] = (yield* receiptsOf(node, [{ header, transactions: untraced }])).keys()
    if (ran !== undefined)
      return yield* client.failure("missing", `${method.name} returned no trace of transaction ${ran.hash}`)
  }
  const transactions = expected.flatMap((own) => {
    const trace = traces.get(own[0]!.hash)
    return trace === undefined ? [] : [keptOf(own, trace, functions)]
  })
  return { functions: [...functions], transactions: transactions.filter(({ frames }) => frames.length > 0) }
})
