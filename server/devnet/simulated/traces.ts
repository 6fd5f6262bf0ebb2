import { numberToHex } from "viem"
import { type CallTree, callTreeOf, paymentsOf } from "./calls.ts"
import type { TransactionSpec } from "./pool.ts"
import { transactionHash, transactionsOf } from "./transactions.ts"
import type { SimulatedBlock } from "./view.ts"

/** A call as a node shows it. `marks` replace the fields that tell whether it failed. */
export interface ShownCall extends Omit<CallTree, "path" | "calls"> {
  readonly marks?: object
  readonly calls: ReadonlyArray<ShownCall>
}

/** Changes the root call of a transaction before it is shown. */
export type Dialect = (root: ShownCall) => ShownCall

const AS_IT_IS: Dialect = (root) => root

const nested = ({ type, from, to, value, input, reverts, marks, calls }: ShownCall): object => ({
  type,
  from,
  to,
  input,
  ...(type === "STATICCALL" ? {} : { value: numberToHex(value) }),
  ...(marks ?? (reverts ? { error: "execution reverted" } : {})),
  ...(calls.length === 0 ? {} : { calls: calls.map(nested) }),
})

/** A block's traces as `callTracer` returns them. */
export const nestedTraces = (block: SimulatedBlock, dialect = AS_IT_IS) =>
  transactionsOf(block).map((spec, i) => ({
    txHash: transactionHash(block, i),
    result: nested(dialect(callTreeOf(spec))),
  }))

const actionOf = ({ type, from, to, value: wei, input }: ShownCall) => {
  const value = numberToHex(wei)
  if (type === "SELFDESTRUCT")
    return { type: "suicide", action: { address: from, refundAddress: to, balance: value }, result: null }
  if (type === "CREATE" || type === "CREATE2")
    return { type: "create", action: { from, value, init: input }, result: { address: to } }
  return { type: "call", action: { callType: type.toLowerCase(), from, to, value, input }, result: { output: "0x" } }
}

const flat = (call: ShownCall, path: ReadonlyArray<number>): ReadonlyArray<object> => [
  {
    ...actionOf(call),
    ...(call.marks ?? (call.reverts ? { error: "Reverted", result: null } : {})),
    subtraces: call.calls.length,
    traceAddress: path,
  },
  ...call.calls.flatMap((inner, i) => flat(inner, [...path, i])),
]

/** A block's traces as `trace_block` returns them, by transaction. */
export const flatTraces = (block: SimulatedBlock, dialect = AS_IT_IS) =>
  transactionsOf(block).map((spec, i) =>
    flat(dialect(callTreeOf(spec)), []).map((item) => ({
      ...item,
      blockHash: block.hash,
      blockNumber: block.number,
      transactionHash: transactionHash(block, i),
      transactionPosition: i,
    })),
  )

/** Balances are not kept: every account has this much before every transaction. */
const BALANCE = 10n ** 30n

const balancesAfter = (spec: TransactionSpec): ReadonlyArray<readonly [string, string]> => {
  const root = callTreeOf(spec)
  const balances = new Map([[root.from, BALANCE]])
  for (const { from, to, value } of paymentsOf(root))
    balances.set(from, (balances.get(from) ?? BALANCE) - value).set(to, (balances.get(to) ?? BALANCE) + value)
  return [...balances].map(([address, balance]) => [address, numberToHex(balance)])
}

const byAccount = (spec: TransactionSpec, balanceOf: (after: string) => unknown) =>
  Object.fromEntries(balancesAfter(spec).map(([address, after]) => [address, { balance: balanceOf(after) }]))

/** What `prestateTracer` returns with `diffMode`. */
export const prestateDiff = (spec: TransactionSpec) => ({
  pre: byAccount(spec, () => numberToHex(BALANCE)),
  post: byAccount(spec, (after) => after),
})

/** What `trace_replayTransaction` returns for `stateDiff`. */
export const replayedDiff = (spec: TransactionSpec) => ({
  stateDiff: byAccount(spec, (to) => ({ "*": { from: numberToHex(BALANCE), to } })),
})
