import { Schema } from "effect"
import type { Problem, SelectorDescription } from "../../../../core/plugin/index.ts"
import { UINT256 } from "../wire/abi.ts"
import { blockFields, Depth, originFields, transactionFields } from "./fields.ts"
import { readTransactionSelector, TransactionSelector, type WatchedTransactions } from "./transaction.ts"

/** Selects transfers of the chain's own coin that took effect. `from`, `to` and `min_value` work as for transactions. */
export const NativeTransferSelector = Schema.Struct({
  kind: Schema.Literal("native_transfer").annotateKey({ description: "Selects payments in the chain's currency." }),
  from: TransactionSelector.fields.from,
  to: TransactionSelector.fields.to,
  min_value: TransactionSelector.fields.min_value,
  depth: Depth.annotateKey({ description: "With any, also payments by contracts, which needs traces." }),
})
export type NativeTransferSelector = typeof NativeTransferSelector.Type

/** A parsed selector. */
export interface WatchedTransfers extends Omit<WatchedTransactions, "kind"> {
  readonly kind: "native_transfer"
}

/** Parses a selector, or returns all its problems. */
export const readTransfers = ({
  kind,
  depth,
  ...filter
}: NativeTransferSelector): WatchedTransfers | { readonly problems: ReadonlyArray<Problem> } => {
  const watched = readTransactionSelector({ ...filter, kind: "transaction" })
  return "problems" in watched ? watched : { ...watched, kind, depth }
}

/** The fields of a transfer, and those that identify it. Equal transfers of one transaction differ in their `index`. */
export const transferDescription: SelectorDescription = {
  fields: {
    kind: "record",
    fields: {
      kind: { kind: "string" },
      via: originFields.via,
      from: { kind: "address", optional: true },
      to: { kind: "address" },
      value: UINT256,
      path: originFields.path,
      transaction: { ...transactionFields, optional: true },
      block: blockFields,
    },
  },
  identity: ["block.number", "block.hash", "transaction.hash", "from", "to", "value"],
}
