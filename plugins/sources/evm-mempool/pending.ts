import { optionalInteger, optionalQuantity } from "../evm-rpc/wire/optional.ts"
import { readTransaction, type Transaction } from "../evm-rpc/wire/transactions.ts"
import { readObject } from "../evm-rpc/wire/values.ts"

/** A signed transaction that is not mined yet. Fields that its type lacks are null. */
export interface PendingTransaction {
  readonly hash: string
  /** The transaction itself, or each call of a batch. */
  readonly calls: ReadonlyArray<Transaction>
  readonly nonce: number | null
  /** The gas limit. */
  readonly gas: bigint | null
  /** In wei, like the two below. */
  readonly gasPrice: bigint | null
  readonly maxFeePerGas: bigint | null
  readonly maxPriorityFeePerGas: bigint | null
}

/** Throws `MalformedAnswer`. */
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
