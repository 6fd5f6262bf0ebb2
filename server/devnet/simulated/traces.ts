import { numberToHex } from "viem"
import { type CallTree, callTreeOf } from "./calls.ts"
import { transactionHash, transactionsOf } from "./transactions.ts"
import type { SimulatedBlock } from "./view.ts"

const nested = ({ type, from, to, value, input, reverts, calls }: CallTree): object => ({
  type,
  from,
  to,
  input,
  ...(type === "STATICCALL" ? {} : { value: numberToHex(value) }),
  ...(reverts ? { error: "execution reverted" } : {}),
  ...(calls.length === 0 ? {} : { calls: calls.map(nested) }),
})

/** A block's traces as `callTracer` returns them. */
export const nestedTraces = (block: SimulatedBlock) =>
  transactionsOf(block).map((spec, i) => ({ txHash: transactionHash(block, i), result: nested(callTreeOf(spec)) }))

const actionOf = ({ type, from, to, value: wei, input }: CallTree) => {
  const value = numberToHex(wei)
  if (type === "SELFDESTRUCT")
    return { type: "suicide", action: { address: from, refundAddress: to, balance: value }, result: null }
  if (type === "CREATE" || type === "CREATE2")
    return { type: "create", action: { from, value, init: input }, result: { address: to } }
  return { type: "call", action: { callType: type.toLowerCase(), from, to, value, input }, result: { output: "0x" } }
}

const flat = (call: CallTree): ReadonlyArray<object> => [
  {
    ...actionOf(call),
    ...(call.reverts ? { error: "Reverted", result: null } : {}),
    subtraces: call.calls.length,
    traceAddress: call.path,
  },
  ...call.calls.flatMap(flat),
]

/** A block's traces as `trace_block` returns them, by transaction. */
export const flatTraces = (block: SimulatedBlock) =>
  transactionsOf(block).map((spec, i) =>
    flat(callTreeOf(spec)).map((item) => ({
      ...item,
      blockHash: block.hash,
      blockNumber: block.number,
      transactionHash: transactionHash(block, i),
      transactionPosition: i,
    })),
  )
