import { keccak256, toHex } from "viem"
import { bloomOf } from "../bloom.ts"
import type { NodeFault } from "../fault.ts"
import { hex } from "../methods.ts"
import { onBlocks, onLogs } from "./answers.ts"

/**
 * Ends every fourth block with a copy of its last transaction, under a hash that has no receipt.
 * Response: It is skipped and counted.
 */
export const neverRan = (): NodeFault => ({
  name: "never-ran",
  says: "lists transactions that never ran",
  answer: onBlocks((block) => {
    const listed = block["transactions"]
    if (!Array.isArray(listed) || listed.length === 0 || Number(block["number"]) % 4 !== 0) return block
    const hash = keccak256(toHex(`never ran in ${String(block["hash"])}`))
    const last: string | object = listed.at(-1)
    const copy = typeof last === "string" ? hash : { ...last, hash, transactionIndex: hex(listed.length) }
    return { ...block, transactions: [...listed, copy] }
  }),
})

/**
 * A node that answers a transaction's hash with a receipt in the next block, as if that block repeated the hash.
 * `eth_getBlockReceipts` stays correct.
 * Response: Each block's own receipts are used.
 */
export const repeatedHashes = (): NodeFault => ({
  name: "repeated-hashes",
  says: "answers a transaction's hash with a receipt in the next block, as if that block repeated the hash",
  answer: ({ method }, { chain }, answer) => {
    const given = answer()
    if (method !== "eth_getTransactionReceipt" || !("result" in given) || given.result === null) return given
    const receipt = given.result as Readonly<Record<string, unknown>>
    const next = chain.at(Number(receipt["blockNumber"]) + 1)
    if (next === undefined) return given
    return { result: { ...receipt, blockNumber: hex(next.number), blockHash: next.hash, status: "0x0" } }
  },
})

/**
 * A node that has the logs of state syncs only in receipts, and not in `eth_getLogs` or blooms, like Bor without
 * `--bor.logs`. The last log of every fourth block represents a state sync.
 * Response: Only the audit finds them.
 */
export const hiddenStateSyncs = (): NodeFault => ({
  name: "hidden-state-syncs",
  says: "has the logs of state syncs in receipts only, not in eth_getLogs or blooms",
  answer: (call, view, answer) => {
    const shown = (hash: unknown) => {
      const block = view.chain.byHash(String(hash))
      return block?.logs.slice(0, block.number % 4 === 0 ? -1 : undefined) ?? []
    }
    const inLogs = onLogs((logs) => logs.filter((log) => Number(log["logIndex"]) < shown(log["blockHash"]).length))
    const inBlooms = onBlocks((block) => ({
      ...block,
      logsBloom: bloomOf(shown(block["hash"]).flatMap(({ address, topics }) => [address, ...topics])),
    }))
    return inBlooms(call, view, () => inLogs(call, view, answer))
  },
})

/**
 * A node that accepts filters for pending transactions and never reports one, as on chains whose sequencer has a
 * private mempool.
 * Response: `evm-mempool` sets `error`.
 */
export const privateMempool = (): NodeFault => ({
  name: "private-mempool",
  says: "accepts filters for pending transactions and never reports one",
  answer: ({ method }, _, answer) => {
    if (method === "eth_getFilterChanges") return { result: [] }
    return method === "txpool_content" ? { result: { pending: {}, queued: {} } } : answer()
  },
})

/**
 * Rewrites each `value` in a response. It edits the serialised text, because a JavaScript number would round large
 * values.
 */
const onValues =
  (write: (value: bigint) => string): NonNullable<NodeFault["respond"]> =>
  (_, original) => {
    const body = original.replaceAll(/"value":"(\w+)"/g, (_, value) => `"value":${write(BigInt(value))}`)
    return body === original ? undefined : { http: { status: 200, body } }
  }

/**
 * A node that writes the value of a transaction as a JSON number.
 * Response: The value is read exactly, also above 2^53.
 */
export const numericValues = (): NodeFault => ({
  name: "numeric-values",
  says: "writes the value of a transaction as a JSON number",
  respond: onValues(String),
})

/**
 * A node that sends transactions with a value that cannot be read.
 * Response: Another node is tried, or the network waits and sets `error`. An absent `value` is null, and counts as 0
 * for `min_value`.
 */
export const unreadableValues = (): NodeFault => ({
  name: "unreadable-values",
  says: "sends transactions with a value that cannot be read",
  respond: onValues(() => '"1 ETH"'),
})
