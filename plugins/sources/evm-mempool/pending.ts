import { optionalInteger, optionalQuantity } from "../evm-rpc/wire/optional.ts"
import { readTransaction, type Transaction } from "../evm-rpc/wire/transactions.ts"
import { readObject } from "../evm-rpc/wire/values.ts"

/** A transaction that waits to be mined, as its sender signed it. What its type does not have is null. */
export interface PendingTransaction {
  readonly hash: string
  /** The transaction itself, or each call of a batch. */
  readonly calls: ReadonlyArray<Transaction>
  readonly nonce: number | null
  /** The most gas that it may use. */
  readonly gas: bigint | null
  /** In wei, like the two below. */
  readonly gasPrice: bigint | null
  readonly maxFeePerGas: bigint | null
  readonly maxPriorityFeePerGas: bigint | null
}

/** Reads a transaction as a node tells it. Throws `MalformedAnswer`. */
export const readPending = (answer: unknown): PendingTransaction => {
  const raw = readObject(answer, "a pending transaction")
  const calls = readTransaction(raw, 0)
  return {
    hash: calls[0]!.hash,
    calls,
    nonce: optionalQuantity(raw["nonce"]),
    gas: optionalInteger(raw["gas"]),
    gasPrice: optionalInteger(raw["gasPrice"]),
    maxFeePerGas: optionalInteger(raw["maxFeePerGas"]),
    maxPriorityFeePerGas: optionalInteger(raw["maxPriorityFeePerGas"]),
  }
}
