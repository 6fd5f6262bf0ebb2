import { Schema } from "effect"
import type { Problem, RecordType, SelectorDescription } from "../../../../core/plugin/index.ts"
import { UINT256 } from "../wire/abi.ts"
import { blockFields, Depth, originFields, transactionFields } from "./fields.ts"
import { Addresses, addressList, anyAddressList, readAddresses, type WithLists } from "./addresses-and-lists.ts"

const MinValue = Schema.Union([
  Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })),
  Schema.String.check(Schema.isPattern(/^\d{1,78}$/)),
]).annotate({ message: "expected an amount of wei: an integer, as a string if it is above 2^53 - 1" })

/**
 * Selects transactions by sender (`from`), receiver (`to`), either (`involves`), whether they create a contract
 * (`creation`), and minimum value in wei (`min_value`). An omitted key matches any transaction. `depth: "any"` adds the
 * calls and creations that contracts make.
 */
export const TransactionSelector = Schema.Struct({
  kind: Schema.Literal("transaction").annotateKey({ description: "Selects transactions." }),
  from: Schema.optionalKey(Addresses).annotateKey({ description: "The sender: one address, several or a list." }),
  to: Schema.optionalKey(Addresses).annotateKey({
    description:
      "The recipient: one address, several or a list. With depth any, a created contract counts as the recipient.",
  }),
  involves: Schema.optionalKey(Addresses).annotateKey({
    description: "The sender, the recipient or the created contract: one address, several or a list.",
  }),
  creation: Schema.optionalKey(Schema.Boolean).annotateKey({
    description: "True selects only contract creations; false excludes them.",
  }),
  min_value: Schema.optionalKey(MinValue).annotateKey({ description: "The least value, in wei." }),
  depth: Schema.optionalKey(Depth).annotateKey({
    description: "With any, also the calls and creations that contracts make, which needs traces.",
  }),
})
export type TransactionSelector = typeof TransactionSelector.Type

/** A parsed selector. */
export interface WatchedTransactions extends WithLists {
  readonly kind: "transaction"
  /** Canonical addresses, or null for any. */
  readonly from: ReadonlyArray<string> | null
  readonly to: ReadonlyArray<string> | null
  readonly involves: ReadonlyArray<string> | null
  /** Whether it creates a contract, or null for both. */
  readonly creation: boolean | null
  readonly minValue: bigint
  /** With `any`, a created contract counts as the receiver. */
  readonly depth: Depth
}

/** The fields that `involves` looks at. */
export const PARTIES = ["from", "to", "creates"] as const

/** Parses a selector, or returns all its problems. */
export const readTransactionSelector = (
  selector: TransactionSelector,
): WatchedTransactions | { readonly problems: ReadonlyArray<Problem> } => {
  const problems: Array<Problem> = []
  const from = readAddresses("from", selector.from, problems)
  const to = readAddresses("to", selector.to, problems)
  const involves = readAddresses("involves", selector.involves, problems)
  const { depth = "transaction" } = selector
  if (selector.to !== undefined && selector.creation === true && depth !== "any")
    problems.push({
      path: "creation",
      message: "a transaction that creates a contract has no 'to'; leave one of them out",
    })
  const lists = [
    ...addressList("from", selector.from),
    ...(depth === "any" ? anyAddressList("to", selector.to, ["to", "creates"]) : addressList("to", selector.to)),
    ...anyAddressList("involves", selector.involves, PARTIES),
  ]
  return problems.length > 0
    ? { problems }
    : {
        kind: "transaction",
        from,
        to,
        involves,
        depth,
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
export const describeTransactions = ({ depth }: WatchedTransactions): SelectorDescription => ({
  fields: {
    kind: "record",
    fields: {
      ...signedTransaction,
      ...(depth === "any" ? originFields : {}),
      status: { kind: "string", optional: true },
      creates: { kind: "address", optional: true },
      transaction: transactionFields,
      block: blockFields,
    },
  },
  identity: ["block.number", "block.hash", "transaction.index", "transaction.hash"],
})
