/*
 * Confirms a payment that a scan has just found, with one call for its transaction: the receipt for a log, and a fresh
 * trace for an inner call. `reconcile --strict` asks this for every credit, so a transaction with 50 deposits is read
 * once. A quick check only ever confirms. Whatever it does not find is decided in `check-payment.ts`.
 */
import { Cache, Effect, Result } from "effect"
import type { PaymentClaim } from "../../../../core/plugin/index.ts"
import { inOrderOfHealth } from "../../../shared/json-rpc/index.ts"
import type { Chain } from "../reading/chain.ts"
import { withoutCopies } from "../reading/traces/parsing/ambiguous-payments.ts"
import { standardFrames } from "../reading/traces/parsing/chain-quirks.ts"
import { type Calls, movesValue } from "../reading/traces/parsing/frames.ts"
import { TRACE_METHODS } from "../reading/traces/parsing/methods.ts"
import { refusalOf } from "../reading/traces/parsing/refusals.ts"
import { requestTrace } from "../reading/traces/requests.ts"
import { isUsable, type RpcNode } from "../rpc/nodes.ts"
import { type Log, readLogs } from "../wire/logs.ts"
import { counter, paymentAt } from "../wire/payments.ts"
import { readReceipt, transactionReceipt } from "../wire/receipt.ts"

/** The credits of one transaction are checked one after the other, so only a few answers are kept, and not for long. */
const RECENT_ANSWERS = { capacity: 32, timeToLive: "10 seconds" } as const

/** A transaction in the block in which a scan has found it. */
interface PlacedTransaction {
  readonly block: PaymentClaim["block"]
  readonly hash: string
}

/** Reads the logs in a transaction's receipt. Returns none if the node has no receipt of it in that block. */
const readReceiptLogs = ({ client }: RpcNode, { block, hash }: PlacedTransaction) =>
  client.getWith(transactionReceipt(hash), (answer): ReadonlyArray<Log> => {
    if (answer === null) return []
    const receipt = readReceipt(answer, true)
    if (receipt.hash !== hash || receipt.blockHash !== block.hash) return []
    return readLogs(receipt.logs, block.primary, block.primary).logs
  })

/** Traces a transaction on the first node that can. It is `pruned` if the nodes that trace no longer have its state. */
const traceOnAny = Effect.fnUntraced(function* (nodes: ReadonlyArray<RpcNode>, hash: string) {
  const refusals = new Set<string>()
  for (const node of nodes) {
    for (const method of TRACE_METHODS) {
      const traced = yield* requestTrace(node, method.ofTransaction(hash)).pipe(
        Effect.flatMap((answer) => node.client.read(() => method.readTransaction(answer, hash))),
        Effect.result,
      )
      if (Result.isSuccess(traced)) return traced.success
      const refusal = refusalOf(traced.failure)
      if (refusal === "unsupported") continue
      refusals.add(refusal)
      break
    }
  }
  return refusals.size === 1 && refusals.has("pruned") ? ("pruned" as const) : null
})

/** Whether the inner calls of a transaction make a claim's payment of `value` to `to`. */
export const paysInCalls = (
  chainId: number,
  calls: Calls,
  { block, paymentId, equalBefore, event }: PaymentClaim,
  { to, transaction }: { readonly to: string; readonly transaction: string },
): boolean => {
  if (calls.isReverted) return false
  const root = { from: calls.from, to: calls.to, value: null }
  const transfers = withoutCopies(root, standardFrames(calls, chainId))
    .filter((frame) => movesValue(frame) && !frame.isDoubtful)
    .filter((frame) => frame.to === to && `${frame.value}` === event["value"])
  if (paymentId === null) return transfers.length > equalBefore
  const countEarlier = counter()
  return transfers.some(({ from, value }) => {
    const place = { chainId, blockHash: block.hash, transaction, equalBefore: countEarlier(from) }
    return paymentAt({ asset: null, from, to, amount: value }, place)?.id === paymentId
  })
}

/**
 * Makes the reads of the quick checks. They skip the call that asks a node for its chain, because only a node of this
 * chain knows the transaction's hash.
 */
export const makeQuickReads = Effect.fnUntraced(function* ({ nodes }: Chain) {
  const usableNodes = () => inOrderOfHealth(nodes.list).filter(isUsable)
  const logs = yield* Cache.make({
    ...RECENT_ANSWERS,
    lookup: Effect.fnUntraced(function* (transaction: PlacedTransaction) {
      const [node] = usableNodes()
      if (node === undefined) return []
      return yield* Effect.orElseSucceed(readReceiptLogs(node, transaction), () => [])
    }),
  })
  const traces = yield* Cache.make({
    ...RECENT_ANSWERS,
    lookup: ({ hash }: PlacedTransaction) => traceOnAny(usableNodes(), hash),
  })
  return {
    logsOf: (transaction: PlacedTransaction) => Cache.get(logs, transaction),
    callsOf: (transaction: PlacedTransaction) => Cache.get(traces, transaction),
  }
})

export type QuickReads = Effect.Success<ReturnType<typeof makeQuickReads>>
