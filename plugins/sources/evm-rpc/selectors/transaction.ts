import { Schema } from "effect"
import type { Problem, RecordType, SelectorDescription } from "../../../../core/plugin/index.ts"
import { UINT256 } from "../wire/abi.ts"
import { blockFields, transactionFields } from "./fields.ts"
import { Addresses, addressList, readAddresses, type WithLists } from "./addresses-and-lists.ts"

const MinValue = Schema.Union([
  Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })),
  Schema.String.check(Schema.isPattern(/^\d{1,78}$/)),
]).annotate({ message: "expected an amount of wei: an integer, as a string if it is above 2^53 - 1" })

/**
 * Selects transactions by sender (`from`), receiver (`to`), whether they create a contract (`creation`), and minimum
 * value in wei (`min_value`). An omitted key matches any transaction.
 */
export const TransactionSelector = Schema.Struct({
  kind: Schema.Literal("transaction").annotateKey({ description: "Selects transactions." }),
  from: Schema.optionalKey(Addresses).annotateKey({ description: "The sender: one address, several or a list." }),
  to: Schema.optionalKey(Addresses).annotateKey({ description: "The recipient: one address, several or a list." }),
  creation: Schema.optionalKey(Schema.Boolean).annotateKey({
    description: "True selects only contract creations; false excludes them.",
  }),
  min_value: Schema.optionalKey(MinValue).annotateKey({ description: "The least value, in wei." }),
})
export type TransactionSelector = typeof TransactionSelector.Type

/** A parsed selector. */
export interface WatchedTransactions extends WithLists {
  readonly kind: "transaction"
  /** Canonical addresses, or null for any. */
  readonly from: ReadonlyArray<string> | null
  readonly to: ReadonlyArray<string> | null
  /** Whether it creates a contract, or null for both. */
  readonly creation: boolean | null
  readonly minValue: bigint
}

/** Parses a selector, or returns all its problems. */
export const readTransactionSelector = (
  selector: TransactionSelector,
): WatchedTransactions | { readonly problems: ReadonlyArray<Problem> } => {
  const problems: Array<Problem> = []
  const from = readAddresses("from", selector.from, problems)
  const to = readAddresses("to", selector.to, problems)
  if (selector.to !== undefined && selector.creation === true)
    problems.push({
      path: "creation",
      message: "a transaction that creates a contract has no 'to'; leave one of them out",
    })
  const lists = [...addressList("from", selector.from), ...addressList("to", selector.to)]
  return problems.length > 0
    ? { problems }
    : {
        kind: "transaction",
        from,
        to,
        lists,
        creation: selector.creation ?? null,
        minValue: BigInt(selector.min_value ?? 0),
      }
}

/** What is known of a transaction before it is mined. */
export const signedTransaction: RecordType["fields"] = {
  kind: { kind: "string" },
  from: { kind: "address", optional: true },
  to: { kind: "address", optional: true },
  value: { ...UINT256, optional: true },
  input: { kind: "bytes" },
}

/** The fields of a transaction, and those that identify it. */
export const transactionDescription: SelectorDescription = {
  fields: {
    kind: "record",
    fields: {
      ...signedTransaction,
      status: { kind: "string", optional: true },
      creates: { kind: "address", optional: true },
      transaction: transactionFields,
      block: blockFields,
    },
  },
  identity: ["block.number", "block.hash", "transaction.index", "transaction.hash"],
}
