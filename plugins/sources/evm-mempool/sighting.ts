import { MalformedAnswer, readHash, readObject } from "../evm-rpc/wire/values.ts"
import { type PendingTransaction, readPending } from "./pending.ts"

/** A pending transaction as a node reports it: its hash, or the whole transaction. */
export type Sighting = string | PendingTransaction

export const hashOf = (sighting: Sighting): string => (typeof sighting === "string" ? sighting : sighting.hash)

/** Throws `MalformedAnswer`, like the other readers in this file. */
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
