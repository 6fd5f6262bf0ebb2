import { readTransaction, type Transaction } from "../evm-rpc/wire/transactions.ts"
import { MalformedAnswer, optionalInteger, optionalQuantity, readHash, readObject } from "../evm-rpc/wire/values.ts"

/** A signed transaction that is not mined yet. Fields that its type lacks are null. */
export interface PendingTransaction {
  readonly hash: string
  /** The transaction itself, or each call of a batch. Empty if it has a type whose calls cannot be read. */
  readonly calls: ReadonlyArray<Transaction>
  readonly nonce: number | null
  /** The gas limit. */
  readonly gas: bigint | null
  /** The price of gas, in wei like the two fees below. */
  readonly gasPrice: bigint | null
  readonly maxFeePerGas: bigint | null
  readonly maxPriorityFeePerGas: bigint | null
}

/** Reads a pending transaction from a node's answer. Throws `MalformedAnswer`. */
export const readPending = (answer: unknown): PendingTransaction => {
  const raw = readObject(answer, "a pending transaction")
  const calls = readTransaction(raw, 0)
  return {
    hash: calls[0]!.hash,
    calls: calls.filter(({ isUnreadable }) => !isUnreadable),
    nonce: optionalQuantity(raw["nonce"]),
    gas: optionalInteger(raw["gas"]),
    gasPrice: optionalInteger(raw["gasPrice"]),
    maxFeePerGas: optionalInteger(raw["maxFeePerGas"]),
    maxPriorityFeePerGas: optionalInteger(raw["maxPriorityFeePerGas"]),
  }
}

/** A pending transaction as a node reports it: its hash, or the whole transaction. */
export type Sighting = string | PendingTransaction

export const hashOf = (sighting: Sighting): string => (typeof sighting === "string" ? sighting : sighting.hash)

/** Reads a hash or a whole transaction. Throws `MalformedAnswer`, like the other readers in this file. */
export const readSighting = (one: unknown): Sighting =>
  typeof one === "string" ? readHash(one, "the hash of a transaction") : readPending(one)

/** Reads the result of `eth_getFilterChanges`. */
export const readChanges = (answer: unknown): ReadonlyArray<Sighting> => {
  if (!Array.isArray(answer)) throw new MalformedAnswer("the changes of a filter should be a list")
  return answer.map(readSighting)
}

/** The transactions of a pool that can be mined next, by sender and nonce. */
export const readPool = (answer: unknown): ReadonlyArray<PendingTransaction> =>
  Object.values(readObject(readObject(answer, "the pool")["pending"] ?? {}, "the pending part of the pool")).flatMap(
    (ofSender) => Object.values(readObject(ofSender, "the transactions of a sender")).map(readPending),
  )
