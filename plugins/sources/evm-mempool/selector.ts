import { Schema } from "effect"
import type { Problem, RecordType, SelectorDescription } from "../../../core/plugin/index.ts"
import { CallSelector, readCalls, signedCall, type WatchedCalls } from "../evm-rpc/selectors/call.ts"
import { includeKey, logsKey, readsKey } from "../evm-rpc/selectors/details.ts"
import { isFactory } from "../evm-rpc/selectors/factory.ts"
import { describeLists } from "../evm-rpc/selectors/addresses-and-lists.ts"
import type { WatchedTransactions } from "../evm-rpc/selectors/transaction.ts"
import { readTransactionSelector, signedTransaction, TransactionSelector } from "../evm-rpc/selectors/transaction.ts"
import { HASH } from "../evm-rpc/wire/abi.ts"

/** What a monitor looks for. Selectors have the same form as those of `evm-rpc`. */
export const Selector = Schema.Union([
  Schema.Struct({ ...CallSelector.fields, ...includeKey, ...readsKey, ...logsKey }),
  Schema.Struct({ ...TransactionSelector.fields, ...includeKey, ...readsKey }),
])
export type Selector = typeof Selector.Type

/** Parses a selector, or returns all its problems. */
export const readSelector = (
  selector: Selector,
): WatchedCalls | WatchedTransactions | { readonly problems: ReadonlyArray<Problem> } => {
  const watched = selector.kind === "call" ? readCalls(selector) : readTransactionSelector(selector)
  const problems = "problems" in watched ? [...watched.problems] : []
  for (const path of ["include", "reads", "logs"])
    if (path in selector)
      problems.push({
        path,
        message:
          "evm-mempool reads no receipts and no state; leave it out, or watch the transactions with evm-rpc once they are mined",
      })
  if (selector.kind === "call" && isFactory(selector.address))
    problems.push({
      path: "address.factory",
      message:
        "evm-mempool reads no logs, so it does not know which contracts a factory creates; list addresses, or watch the calls with evm-rpc once they are mined",
    })
  if (selector.depth === "any")
    problems.push({
      path: "depth",
      message:
        "a pending transaction has made no inner calls yet; leave it out, or watch the calls with evm-rpc once they are mined",
    })
  return problems.length > 0 ? { problems } : watched
}

/**
 * The type of the field `transaction`. A pending one has no position on the chain yet, but has the fees that it offers.
 */
const transaction: RecordType = {
  kind: "record",
  fields: {
    hash: HASH,
    nonce: { kind: "number", optional: true },
    gas: { kind: "int", optional: true },
    gas_price: { kind: "int", optional: true },
    max_fee_per_gas: { kind: "int", optional: true },
    max_priority_fee_per_gas: { kind: "int", optional: true },
  },
}

const describeCalls = (watched: WatchedCalls): SelectorDescription => ({
  fields: { kind: "record", fields: { ...signedCall(watched), transaction } },
  identity: ["transaction.hash", "to", "signature", "args"],
  // Anyone can send a function's selector with other data.
  hasLookalikes: true,
})

const transactionDescription: SelectorDescription = {
  fields: { kind: "record", fields: { ...signedTransaction, transaction } },
  identity: ["transaction.hash"],
}

/** Checks a selector and describes the fields of its events. */
export const describeSelector = (
  selector: Selector,
): SelectorDescription | { readonly problems: ReadonlyArray<Problem> } => {
  const watched = readSelector(selector)
  if ("problems" in watched) return watched
  return { ...(watched.kind === "call" ? describeCalls(watched) : transactionDescription), ...describeLists(watched) }
}
