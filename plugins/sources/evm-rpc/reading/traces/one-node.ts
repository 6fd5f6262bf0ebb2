/*
 * Traces a block with one method of one node, and checks the answer. A trace can omit a transaction, belong to another
 * fork, or mark calls as reverted that were not, and each of these could lose or invent a transfer.
 *
 * `traceBlock` sends one request for the block, and `traceSingly` one for each transaction. Both end in `assemble`,
 * which compares the traces with the block's transactions and, where they are in doubt, with receipts. Reverted
 * transactions are left out, and those without a reliable trace are listed in `untraced` with the reason.
 *
 * For example, a block has 3 transactions, and the node's trace has an error for the second. That one is asked for
 * again alone. If it fails again, the result has the other 2, and lists it as untraced. If the node instead omits it
 * although it has a receipt, the whole read fails, because the trace may still come, unless the request is marked
 * `isFinal`.
 */
import { Effect, Result } from "effect"
import type { TraceRouting } from "../../routing/trace-routing.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { type BlockTrace, isWanted, toTracedTransaction, type TracedTransaction } from "./parsing/block-trace.ts"
import type { Calls } from "./parsing/frames.ts"
import type { TraceMethod, TransactionTrace } from "./parsing/methods.ts"
import { exceedsLimit, mayBeFull, mayRefuseTimeout } from "./parsing/refusals.ts"
import type { Header } from "../../wire/header.ts"
import { isPartlyReverted } from "../../wire/receipt.ts"
import { readTransactions, type Transaction } from "../../wire/transactions.ts"
import { ZERO_ADDRESS } from "../../wire/values.ts"
import { changed, fullBlockOf, transactionHashes } from "../block-reads.ts"
import { type Receipts, receiptsOf } from "../receipts.ts"
import { mayMarkWrongly } from "./besu.ts"
import { knownRefusal } from "./refused-methods.ts"
import { concernsAll, type TraceResult, requestTrace, traceEach } from "./requests.ts"
import { keepBlock, type ListedHeader } from "./shared-blocks.ts"

/** What is asked of a node. */
export interface TraceRequest {
  readonly header: ListedHeader
  /** The functions whose calls are kept. */
  readonly functions: ReadonlySet<string>
  /** The interests that want frames; null if there are none. */
  readonly routing: TraceRouting | null
  /** Whether no further method or node needs to be asked. */
  readonly isEnough: (trace: BlockTrace) => boolean
  /** Whether what a trace omits is no longer expected to come. */
  readonly isFinal: boolean
}

/** A block's transactions by hash. A batch has one entry for each call. */
type TransactionsByHash = ReadonlyMap<string, ReadonlyArray<Transaction>>

/**
 * Whether a transaction is the chain's own bookkeeping, which nodes need not trace. Polygon lists its state syncs as
 * transactions, and the OP Stack its refunds of gas.
 */
const isBookkeeping = ({ from, to }: Transaction): boolean => from === ZERO_ADDRESS && (to ?? from) === ZERO_ADDRESS

/** The transactions that must have a trace if they ran. */
const ordinary = (listed: TransactionsByHash): ReadonlyArray<string> =>
  [...listed].filter(([, own]) => !own.some(isBookkeeping)).map(([hash]) => hash)

const transactionsOf = Effect.fnUntraced(function* (node: RpcNode, header: Header) {
  const block = yield* fullBlockOf(node, header)
  const transactions = yield* node.client.read(() => readTransactions(block, node.chainId))
  keepBlock(node, header.hash, block)
  return Map.groupBy(transactions, ({ hash }) => hash)
})

const listedBy = (node: RpcNode, { listing }: ListedHeader): TransactionsByHash | null =>
  listing?.by === node ? Map.groupBy(listing.transactions, ({ hash }) => hash) : null

/** The transactions that the node listed earlier, if the traces name the block and exactly these. */
const listedEarlier = (node: RpcNode, header: ListedHeader, traces: ReadonlyArray<TransactionTrace>) => {
  const listed = listedBy(node, header)
  if (listed === null || traces.some(({ blockHash }) => blockHash === null)) return null
  return new Set(traces.map(({ hash }) => hash)).symmetricDifference(listed).size === 0 ? listed : null
}

/**
 * Indexes traces by the hash of their transaction. Older nodes name none, so their traces count by position, if there
 * is one for each.
 */
const byHash = (traces: ReadonlyArray<TransactionTrace>, ...orders: ReadonlyArray<ReadonlyArray<string>>) => {
  const order = orders.find(({ length }) => length === traces.length)
  return new Map(traces.map((trace, i) => [trace.hash ?? order?.[i], trace]))
}

const callsIn = (outcome: TraceResult | undefined): Calls | null => (outcome ? Result.getOrNull(outcome) : null)

/**
 * What is kept of the transactions that were traced, and which of them reverted by their traces.
 *
 * @param isTrusted whether calls that the node marks as reverted are known to have reverted
 */
const keep = (
  node: RpcNode,
  { functions }: TraceRequest,
  listed: TransactionsByHash,
  outcomes: ReadonlyMap<string, TraceResult>,
  isTrusted: boolean,
) => {
  const succeeded: Array<TracedTransaction> = []
  const reverted: Array<TracedTransaction> = []
  for (const [hash, own] of listed) {
    const calls = callsIn(outcomes.get(hash))
    if (calls === null) continue
    const frames = isTrusted ? calls.frames.filter(({ isDoubtful }) => isDoubtful !== true) : calls.frames
    const kept = toTracedTransaction(own, { ...calls, frames }, functions, node.chainId)
    if (kept.frames.length > 0 || "receiver" in kept) (calls.isReverted ? reverted : succeeded).push(kept)
  }
  return { succeeded, reverted }
}

/** Those of the transactions that would match if they had not reverted, and whose receipts say that they did not. */
const wronglyReverted = Effect.fnUntraced(function* (
  node: RpcNode,
  { header, routing }: TraceRequest,
  listed: TransactionsByHash,
  reverted: ReadonlyArray<TracedTransaction>,
) {
  const transactions = reverted
    .filter((one) => routing !== null && isWanted(routing, header.number, one))
    .map(({ hash }) => listed.get(hash)![0]!)
  if (transactions.length === 0) return []
  // Without a receipt, nothing contradicts the trace.
  const receipts = yield* Effect.orElseSucceed(receiptsOf(node, [{ header, transactions }]), (): Receipts => new Map())
  return transactions.filter((one) => receipts.get(one)?.status === "success").map(({ hash }) => hash)
})

/**
 * Those of the transactions with a wanted frame that have reverted in a later phase. A trace does not say in which phase a
 * frame ran, so it may or may not have taken effect.
 */
const partlyReverted = Effect.fnUntraced(function* (
  node: RpcNode,
  { header, routing }: TraceRequest,
  listed: TransactionsByHash,
  traced: ReadonlyArray<TracedTransaction>,
) {
  const transactions = traced
    .filter((one) => (listed.get(one.hash)![0]!.phase?.count ?? 1) > 1)
    .filter((one) => routing !== null && isWanted(routing, header.number, one))
  if (transactions.length === 0) return []
  const receipts = yield* receiptsOf(node, [{ header, transactions }])
  return transactions.flatMap((one) => {
    const receipt = receipts.get(one)
    return receipt !== undefined && isPartlyReverted(receipt, listed.get(one.hash)!) ? [one.hash] : []
  })
})

/**
 * Builds a block's trace, in which the transactions that failed are untraced. Fails if the node omits a transaction
 * that ran, because that may still come, or if nothing shows that the node can trace the block.
 *
 * @param name the method that was asked
 */
const assemble = Effect.fnUntraced(function* (
  node: RpcNode,
  name: string,
  request: TraceRequest,
  listed: TransactionsByHash,
  outcomes: ReadonlyMap<string, TraceResult>,
): Effect.fn.Return<BlockTrace, RpcFailure> {
  const { header, functions, routing, isFinal } = request
  const expected = ordinary(listed)
  const lacking = expected.filter((hash) => callsIn(outcomes.get(hash)) === null)
  const hasAny = lacking.length < expected.length
  const untraced: Record<string, string> = {}
  for (const hash of lacking) {
    const outcome = outcomes.get(hash)
    if (outcome !== undefined && Result.isFailure(outcome)) {
      if (!hasAny && (lacking.length > 1 || concernsAll(outcome.failure))) return yield* outcome.failure
      untraced[hash] = outcome.failure.reason
    } else if ((yield* receiptsOf(node, [{ header, transactions: listed.get(hash)! }])).size > 0) {
      const omission = node.client.failure("missing", `${name} returned no complete trace of transaction ${hash}`)
      // A node may never trace a type that we cannot read. Its block is reported as skipped anyway.
      const mayCome = listed.get(hash)![0]!.isUnreadable !== true && (!isFinal || !hasAny)
      if (mayCome) return yield* omission
      untraced[hash] = omission.reason
    }
  }
  const all = keep(node, request, listed, outcomes, false)
  const doubted = { functions: [...functions], transactions: all.succeeded, untraced }
  const isTrusted =
    outcomes.values().some((outcome) => callsIn(outcome)?.frames.some(({ isDoubtful }) => isDoubtful)) &&
    !(yield* mayMarkWrongly(node, header, routing, doubted))
  const { succeeded, reverted } = isTrusted ? keep(node, request, listed, outcomes, true) : all
  for (const hash of yield* wronglyReverted(node, request, listed, reverted))
    untraced[hash] = `${node.client.label}: its trace reverts, but its receipt says that it succeeded`
  const undecided = yield* partlyReverted(node, request, listed, [...succeeded, ...reverted])
  for (const hash of undecided)
    untraced[hash] = "a later phase of it reverted, and its trace does not show which calls took effect"
  return {
    functions: [...functions],
    transactions: succeeded.filter(({ hash }) => !undecided.includes(hash)),
    untraced,
  }
})

/** Traces a block with one request. Transactions whose traces failed are asked for again, one by one. */
export const traceBlock = Effect.fnUntraced(function* (node: RpcNode, method: TraceMethod, request: TraceRequest) {
  const { header, isFinal } = request
  const answer = yield* node.traces.send(requestTrace(node, method.ofBlock(header)), mayBeFull)
  const answered = yield* node.client.read(() => method.readBlock(answer, header))
  if (answered.some(({ blockHash }) => (blockHash ?? header.hash) !== header.hash))
    return yield* changed(node, `${method.name} returned the trace of another block ${header.number}`)
  const listed = listedEarlier(node, header, answered) ?? (yield* transactionsOf(node, header))
  const expected = ordinary(listed)
  const outcomes = new Map<string, TraceResult>()
  for (const [hash, { read }] of byHash(answered, [...listed.keys()], expected))
    if (hash !== undefined) outcomes.set(hash, yield* Effect.result(node.client.read(read)))
  const again = expected.filter((hash) => {
    const outcome = outcomes.get(hash)
    if (outcome !== undefined && Result.isFailure(outcome)) return !concernsAll(outcome.failure)
    return isFinal && outcomes.size > 0 && callsIn(outcome) === null
  })
  if (again.length > 0) {
    for (const [hash, outcome] of yield* traceEach(node, method, again))
      if (callsIn(outcome) !== null) outcomes.set(hash, outcome)
    yield* transactionHashes(node, header)
  }
  return yield* assemble(node, method.name, request, listed, outcomes)
})

/** Traces a block with one request for each transaction. */
export const traceSingly = Effect.fnUntraced(function* (node: RpcNode, method: TraceMethod, request: TraceRequest) {
  const { header } = request
  const call = method.ofTransaction("")
  // Saves the request for the block's transactions.
  const refusal = yield* knownRefusal(node, call)
  if (refusal !== null && !mayRefuseTimeout(refusal)) return yield* refusal
  const listed = listedBy(node, header) ?? (yield* transactionsOf(node, header))
  const outcomes = yield* traceEach(node, method, ordinary(listed))
  const hasAny = outcomes.values().some((outcome) => callsIn(outcome) !== null)
  for (const { failure } of outcomes.values().filter(Result.isFailure))
    if (concernsAll(failure) || !(hasAny || exceedsLimit(failure))) return yield* failure
  // A transaction's hash does not name its block, so the node must still be on this fork.
  yield* transactionHashes(node, header)
  return yield* assemble(node, call.method, request, listed, outcomes)
})
