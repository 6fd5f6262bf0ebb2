import type { Fields, InterestSet, SourceEvent } from "../../../core/plugin/index.ts"
import { type CallShape, type InterestInCalls, TransactionRouting } from "../evm-rpc/routing/transaction-routing.ts"
import type { WatchedTransactions } from "../evm-rpc/selectors/transaction.ts"
import { argumentsOf, inputOf, type Transaction } from "../evm-rpc/wire/transactions.ts"
import type { PendingTransaction } from "./pending.ts"
import { readSelector, type Selector } from "./selector.ts"

/** The interests of one version, compiled. */
export interface Routing {
  readonly version: number
  readonly transactions: TransactionRouting
}

export const compileRouting = ({ version, interests }: InterestSet<Selector>): Routing => {
  const calls: Array<InterestInCalls> = []
  const transactions: Array<{ readonly id: string; readonly watched: WatchedTransactions }> = []
  for (const { id, selector, lists } of interests) {
    const watched = { ...readSelector(selector), views: lists }
    if ("problems" in watched) continue
    if (watched.kind === "call") calls.push({ id, watched, children: null })
    else transactions.push({ id, watched })
  }
  return { version, transactions: new TransactionRouting(calls, transactions) }
}

const transactionOf = (pending: PendingTransaction): Fields => ({
  hash: pending.hash,
  nonce: pending.nonce,
  gas: pending.gas,
  gas_price: pending.gasPrice,
  max_fee_per_gas: pending.maxFeePerGas,
  max_priority_fee_per_gas: pending.maxPriorityFeePerGas,
})

const transactionFields = (pending: PendingTransaction, call: Transaction): Fields => ({
  kind: "transaction",
  from: call.from,
  to: call.to,
  value: call.value,
  input: inputOf(call),
  transaction: transactionOf(pending),
})

const callFields = (
  pending: PendingTransaction,
  call: Transaction,
  { name, signature, decode }: CallShape,
): Fields => ({
  kind: "call",
  name,
  signature,
  from: call.from,
  to: call.to,
  value: call.value,
  args: decode([], argumentsOf(call)),
  transaction: transactionOf(pending),
})

/**
 * The events of a pending transaction, for the interests that select it or its calls.
 * @param arrival the transaction's number in the network's order of arrival
 */
export const eventsOf = (
  pending: PendingTransaction,
  arrival: number,
  routing: TransactionRouting,
): ReadonlyArray<SourceEvent> =>
  pending.calls.flatMap((call) => {
    const routes = routing.routes(call)
    if (routes === null) return []
    const event = (interests: ReadonlyArray<string>, fields: () => Fields): SourceEvent => ({
      cursor: { primary: arrival, secondary: 0 },
      index: call.call,
      interests,
      time: null,
      fields,
    })
    const ofCalls = routes.calls.map(({ shape, interests }) => event(interests, () => callFields(pending, call, shape)))
    return routes.interests.length === 0
      ? ofCalls
      : [event(routes.interests, () => transactionFields(pending, call)), ...ofCalls]
  })
