import { Schema } from "effect"
import { SELECTOR_LENGTH, type Transaction } from "../wire/transactions.ts"
import { Frame, movesValue, type TransactionTrace } from "./frames.ts"

const TracedTransaction = Schema.Struct({
  hash: Schema.String,
  index: Schema.Int,
  position: Schema.Int,
  /** How many calls the transaction makes itself: one, unless it is a batch. */
  ownCalls: Schema.Int,
  frames: Schema.Array(Frame),
})
export type TracedTransaction = typeof TracedTransaction.Type

/**
 * What is kept of a block's trace: all inner transfers, and the inner calls of `functions`. It does not depend on
 * addresses, so it stays valid when lists, factories or filters change.
 */
export const BlockTrace = Schema.Struct({
  functions: Schema.Array(Schema.String),
  transactions: Schema.Array(TracedTransaction),
})
export type BlockTrace = typeof BlockTrace.Type

export const functionOf = ({ input }: Pick<Frame, "input">): string => input.slice(0, SELECTOR_LENGTH).toLowerCase()

/** Ethereum's precompiled contracts. They have no functions, but are used to hash or copy the input of real calls. */
const PRECOMPILED = /^0x0{37}(?:00[1-9a-f]|01[01]|100)$/

/** Some chains run a transaction's own calls inside a system call. They must not count a second time. */
const innerFrames = (own: ReadonlyArray<Transaction>, { to, frames }: TransactionTrace): ReadonlyArray<Frame> => {
  if (own.length === 1 && (own[0]!.to ?? to) === to) return frames
  const inner = [...frames]
  for (const call of own) {
    const at = inner.findIndex(
      (frame) =>
        frame.from === call.from &&
        frame.value === (call.value ?? 0n) &&
        (call.to === null ? frame.via === "create" : frame.to === call.to && functionOf(frame) === functionOf(call)),
    )
    if (at !== -1) inner.splice(at, 1)
  }
  return inner
}

/** @param own the transaction's entries in its block */
export const keptOf = (
  own: ReadonlyArray<Transaction>,
  trace: TransactionTrace,
  functions: ReadonlySet<string>,
): TracedTransaction => {
  const { hash, index, position } = own[0]!
  const frames = innerFrames(own, trace).flatMap((frame) => {
    if (functions.has(functionOf(frame)) && !PRECOMPILED.test(frame.to)) return [frame]
    return movesValue(frame) ? [{ ...frame, input: "0x" }] : []
  })
  return { hash, index, position, ownCalls: own.length, frames }
}
