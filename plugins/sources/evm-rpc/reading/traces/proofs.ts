/*
 * Proves the payments that a trace may show wrongly. The traces of reth and anvil repeat a payment when a contract
 * self-destructs to itself, and Besu's `trace_block` can mark a successful call as reverted. A proof is how the
 * transaction changed balances, or another node's trace that raises no doubt. Without one, the payment is skipped and
 * reported.
 */
import { Effect, Result } from "effect"
import { inOrderOfHealth } from "../../../../shared/json-rpc/index.ts"
import type { TraceRouting } from "../../routing/trace-routing.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import { type BlockTrace, isComplete, isWanted, type TracedTransaction } from "./parsing/block-trace.ts"
import { type BalanceChange, withoutFalsePayments, isDoubtfulPayment } from "./parsing/ambiguous-payments.ts"
import { isBusy } from "./parsing/refusals.ts"
import { DIFF_METHODS, readBalance } from "./parsing/state-diffs.ts"
import type { Header } from "../../wire/header.ts"
import { readTransactions } from "../../wire/transactions.ts"
import { toQuantity } from "../../wire/values.ts"
import { readWithdrawals } from "../../wire/withdrawals.ts"
import { fullBlockOf, transactionHashes } from "../block-reads.ts"
import { requestTrace } from "./requests.ts"
import type { ListedHeader } from "./shared-blocks.ts"

/** Transactions that are proven concurrently. */
const AT_ONCE = 4

const UNKNOWN: BalanceChange = () => null

/** The balances before and after the block. They tell only about addresses that nothing else in it has changed. */
const changesInBlock = Effect.fnUntraced(function* (
  node: RpcNode,
  header: Header,
  trace: BlockTrace,
  { hash, sums = {} }: TracedTransaction,
): Effect.fn.Return<BalanceChange, RpcFailure> {
  const { batch, read } = node.client
  const block = yield* fullBlockOf(node, header)
  const listed = yield* read(() => readTransactions(block, node.chainId))
  const others = listed.filter((one) => one.hash !== hash)
  if (!isComplete(trace) || others.some(({ to, value }) => to === null && value !== 0n)) return UNKNOWN
  const frames = trace.transactions.flatMap((one) => (one.hash === hash ? [] : one.frames))
  const shared = new Set([
    ...[...others, ...frames].flatMap(({ from, to }) => [from, to]),
    ...(yield* read(() => readWithdrawals(block, node.chainId))).map(({ to }) => to),
  ])
  const own = Object.keys(sums).filter((address) => !shared.has(address))
  const sender = listed.find((one) => one.hash === hash)?.from
  const addresses = sender ? [...own, sender] : own
  const calls = addresses.flatMap((address) =>
    [header.number - 1, header.number].map((at) => ({ method: "eth_getBalance", params: [address, toQuantity(at)] })),
  )
  const answers = yield* Effect.fromResult(Result.all(yield* batch(calls)))
  const changes = yield* read(
    () => new Map(addresses.map((one, i) => [one, readBalance(answers[2 * i + 1]) - readBalance(answers[2 * i])])),
  )
  // Some nodes answer for their newest block, whichever is named. Otherwise at least the sender has paid a fee.
  return changes.values().every((change) => change === 0n) ? UNKNOWN : (address) => changes.get(address) ?? null
})

/** The frames of a transaction without the doubtful payments that did not happen; null if the node gives no proof. */
export const proveOn = Effect.fnUntraced(function* (
  node: RpcNode,
  header: Header,
  trace: BlockTrace,
  transaction: TracedTransaction,
) {
  const { hash, frames, sums = {} } = transaction
  const diffs = DIFF_METHODS.map(({ call, read }) =>
    Effect.flatMap(requestTrace(node, call(hash, header.number)), (answer) =>
      node.client.read(() => read(answer, hash)),
    ),
  )
  for (const changes of [...diffs, changesInBlock(node, header, trace, transaction)]) {
    const result = yield* Effect.result(changes)
    if (Result.isFailure(result)) {
      if (isBusy(result.failure)) return yield* result.failure
      continue
    }
    // The miner also receives fees.
    const proven = withoutFalsePayments(frames, sums, (address) =>
      address === header.miner ? null : result.success(address),
    )
    if (proven === null) continue
    // Neither a transaction's hash nor a number names the block, so the node must still be on this fork.
    yield* transactionHashes(node, header)
    return proven
  }
  return null
})

/** Decides the doubtful payments of a transaction. Returns it unchanged if no node gives a proof. */
const prove = Effect.fnUntraced(function* (
  nodes: Nodes,
  header: Header,
  trace: BlockTrace,
  transaction: TracedTransaction,
): Effect.fn.Return<TracedTransaction> {
  const { sums: _, ...rest } = transaction
  for (const node of inOrderOfHealth(nodes.list)) {
    const asked = nodes.consult(node, () => proveOn(node, header, trace, transaction))
    const frames = yield* Effect.orElseSucceed(asked, () => null)
    if (frames !== null) return { ...rest, frames }
  }
  return transaction
})

export const hasWantedDoubts = (routing: TraceRouting, { number }: Header, { transactions }: BlockTrace): boolean =>
  transactions.some((one) => isWanted(routing, number, one, ({ isDoubtful }) => isDoubtful === true))

/** Decides the doubtful payments that an interest wants, where balances allow it. */
export const withProofs = Effect.fnUntraced(function* (
  nodes: Nodes,
  header: ListedHeader,
  routing: TraceRouting,
  trace: BlockTrace,
): Effect.fn.Return<BlockTrace> {
  const transactions = yield* Effect.forEach(
    trace.transactions,
    (one) =>
      one.sums !== undefined && isWanted(routing, header.number, one, isDoubtfulPayment)
        ? prove(nodes, header, trace, one)
        : Effect.succeed(one),
    { concurrency: AT_ONCE },
  )
  return { ...trace, transactions }
})
