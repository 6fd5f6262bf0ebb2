import type { Fields, SourceEvent } from "../../../core/plugin/index.ts"
import type { CallShape, TransactionRouting } from "../evm-rpc/routing/transaction-routing.ts"
import { argumentsOf, inputOf, type Transaction } from "../evm-rpc/wire/transactions.ts"
import type { PendingTransaction } from "./pending.ts"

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

/** @param arrival the transaction's number in the network's order of arrival */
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
