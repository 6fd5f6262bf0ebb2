import { Effect, Result } from "effect"
import type { TransactionRoutes, TransactionRouting } from "../routing/transaction-routing.ts"
import type { Answer, Call } from "../rpc/client.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import { isOutcomeUnknown, receiptOfCall, type TransactionReceipt } from "../wire/receipt.ts"
import { readTransactions, type Transaction } from "../wire/transactions.ts"
import { readWithdrawals, type Withdrawal } from "../wire/withdrawals.ts"
import { blockNumbers, changed, fullBlockByHash, fullBlockByNumber, lacks } from "./block-reads.ts"
import { heightReader, isBlock } from "./gaps.ts"
import { receiptsOf } from "./receipts.ts"
import { type Listing, listingOf, takeBlock } from "./traces/shared-blocks.ts"

/** A transaction that an interest wants, with its receipt. */
export interface WantedTransaction {
  readonly transaction: Transaction
  readonly routes: TransactionRoutes
  readonly receipt: TransactionReceipt
}

/** A block with those of its transactions that some interest wants. */
export interface Block {
  readonly header: Header
  readonly transactions: ReadonlyArray<WantedTransaction>
  /** Calls that are wanted if their target turns out to be a factory's child. */
  readonly candidates: ReadonlyArray<Transaction>
  /** The hashes of the transactions whose calls, or the outcome of whose wanted calls, cannot be read. */
  readonly unreadable?: ReadonlyArray<string>
  /** The validators' withdrawals, read only for interests in native transfers. */
  readonly withdrawals?: ReadonlyArray<Withdrawal>
  /** All transactions of the block, kept only for interests that need traces. */
  readonly listing?: Listing | undefined
}

/** Full blocks per request. Each can take several hundred kilobytes. */
const AT_ONCE = 8

/** A wanted transaction with its routes, before its receipt is fetched. */
type RoutedTransaction = Pick<WantedTransaction, "transaction" | "routes">

const UNDECIDED: TransactionRoutes = { interests: [], calls: [] }

/** A block with its wanted transactions, before their receipts are fetched. */
interface BlockWithoutReceipts extends Omit<Block, "transactions"> {
  readonly found: ReadonlyArray<RoutedTransaction>
}

const readBlock = Effect.fnUntraced(function* (
  node: RpcNode,
  answer: Answer,
  number: number,
  routing: TransactionRouting,
): Effect.fn.Return<BlockWithoutReceipts, RpcFailure> {
  const header = yield* heightReader(node)(answer, number)
  if (header === null) return yield* lacks(node, number)
  if (!isBlock(header)) return { header, found: [], candidates: [] }
  const raw = yield* Effect.fromResult(answer)
  const transactions = yield* node.client.read(() => readTransactions(raw, node.chainId))
  const found: Array<RoutedTransaction> = []
  const candidates: Array<Transaction> = []
  const unreadable: Array<string> = []
  for (const transaction of transactions) {
    if (transaction.isUnreadable) {
      unreadable.push(transaction.hash)
      continue
    }
    const routes = routing.needsCreated(transaction) ? UNDECIDED : routing.routes(transaction, number)
    if (routes !== null) found.push({ transaction, routes })
    else if (routing.mayConcern(transaction)) candidates.push(transaction)
  }
  const listing = routing.isTraced ? listingOf(node, transactions) : undefined
  const block = { header, found, candidates, unreadable, listing }
  if (!routing.hasTransfers) return block
  return { ...block, withdrawals: yield* node.client.read(() => readWithdrawals(raw, node.chainId)) }
})

/** Fetches blocks with their wanted transactions, a few at a time, to limit how many full blocks are in memory. */
const readBlocks = Effect.fnUntraced(function* (
  node: RpcNode,
  calls: ReadonlyArray<{ readonly number: number; readonly call: Call; readonly known?: unknown }>,
  routing: TransactionRouting,
): Effect.fn.Return<ReadonlyArray<BlockWithoutReceipts>, RpcFailure> {
  const blocks: Array<BlockWithoutReceipts> = []
  for (let i = 0; i < calls.length; i += AT_ONCE) {
    const some = calls.slice(i, i + AT_ONCE)
    const asked = some.filter(({ known }) => known === undefined)
    const answers = asked.length === 0 ? [] : yield* node.client.batch(asked.map(({ call }) => call))
    for (const one of some) {
      const answer = one.known === undefined ? answers[asked.indexOf(one)]! : Result.succeed(one.known)
      blocks.push(yield* readBlock(node, answer, one.number, routing))
      yield* Effect.yieldNow
    }
  }
  return blocks
})

/** The transactions of those calls that may have taken effect although their receipt says that they reverted. */
export const hashesOfUnknownOutcome = (
  calls: ReadonlyArray<Omit<WantedTransaction, "routes">>,
): ReadonlyArray<string> =>
  calls.flatMap(({ transaction, receipt }) => (isOutcomeUnknown(receipt, transaction) ? [transaction.hash] : []))

const withReceipts = (
  node: RpcNode,
  blocks: ReadonlyArray<BlockWithoutReceipts>,
  routing: TransactionRouting,
): Effect.Effect<ReadonlyArray<Block>, RpcFailure> =>
  Effect.map(
    receiptsOf(
      node,
      blocks.map(({ header, found }) => ({ header, transactions: found.map(({ transaction }) => transaction) })),
    ),
    (receipts) =>
      blocks.map(({ found, ...block }) => {
        const transactions = found.flatMap((one) => {
          const ofTransaction = receipts.get(one.transaction)
          if (ofTransaction === undefined) return []
          const receipt = receiptOfCall(ofTransaction, one.transaction)
          if (one.routes !== UNDECIDED) return [{ ...one, receipt }]
          const routes = routing.routes({ ...one.transaction, creates: receipt.creates }, block.header.number)
          return routes === null ? [] : [{ ...one, routes, receipt }]
        })
        const unreadable = [...(block.unreadable ?? []), ...hashesOfUnknownOutcome(transactions)]
        return { ...block, transactions, unreadable }
      }),
  )

/** Reads these consecutive blocks by hash, with their wanted transactions. */
export const blocksOfHeaders = Effect.fnUntraced(function* (
  node: RpcNode,
  headers: ReadonlyArray<Header>,
  routing: TransactionRouting,
): Effect.fn.Return<ReadonlyArray<Block>, RpcFailure> {
  const calls = headers.map(({ number, hash }) => ({
    number,
    call: fullBlockByHash(hash),
    known: takeBlock(node, hash),
  }))
  const blocks = yield* readBlocks(node, calls, routing)
  for (const [i, { hash, number }] of headers.entries())
    if (blocks[i]!.header.hash !== hash)
      return yield* node.client.failure("malformed", `another block ${number} was returned for the hash ${hash}`)
  return yield* withReceipts(
    node,
    blocks.map((block, i) => ({ ...block, header: headers[i]! })),
    routing,
  )
})

/** The blocks `from` to `to`, each the parent of the next, with their wanted transactions. */
export const blocksInRange = Effect.fnUntraced(function* (
  node: RpcNode,
  from: number,
  to: number,
  routing: TransactionRouting,
): Effect.fn.Return<ReadonlyArray<Block>, RpcFailure> {
  const numbers = blockNumbers(from, to)
  const blocks = yield* readBlocks(
    node,
    numbers.map((number) => ({ number, call: fullBlockByNumber(number) })),
    routing,
  )
  for (const [i, { header }] of blocks.entries())
    if (i > 0 && header.parentHash !== blocks[i - 1]!.header.hash)
      return yield* changed(node, `block ${header.number} does not follow block ${header.number - 1}`)
  return yield* withReceipts(node, blocks, routing)
})
