import type { NodeFault } from "../fault.ts"
import { shareOf } from "../random.ts"
import { onBlocks, onLogs } from "./answers.ts"

const ZERO_HASH = `0x${"0".repeat(64)}`

/**
 * Leaves out some logs, always the same ones, under the right block hash; receipts have them.
 * Response: Near the head, the bloom reveals it, even if other logs arrived. All other nodes are tried.
 */
export const omitsLogs = (seed: number, share = 0.5): NodeFault => ({
  name: "omits-logs",
  says: "leaves out some logs, under the right block hash",
  answer: onLogs((logs) =>
    logs.filter(({ blockHash, logIndex }) => shareOf(`${seed} ${String(blockHash)} ${String(logIndex)}`) >= share),
  ),
})

/**
 * A node that returns no logs, whatever the blooms say.
 * Response: All other nodes are tried, so one good node of three is enough.
 */
export const emptyLogs = (): NodeFault => ({
  name: "empty-logs",
  says: "returns no logs, regardless of the blooms",
  answer: onLogs(() => []),
})

/**
 * A node that returns blooms of zeros, even for blocks that have logs.
 * Response: The bloom is ignored. Logs are requested whatever a bloom says.
 */
export const zeroBlooms = (): NodeFault => ({
  name: "zero-blooms",
  says: "returns blooms of zeros for blocks that have logs",
  answer: onBlocks((block) => ({ ...block, logsBloom: `0x${"0".repeat(512)}` })),
})

/**
 * A node that returns blooms with all bits set.
 * Response: Receipts or samples of other blocks disprove the bloom, and the network continues.
 */
export const fullBlooms = (): NodeFault => ({
  name: "full-blooms",
  says: "returns blooms with all bits set",
  answer: onBlocks((block) => ({ ...block, logsBloom: `0x${"f".repeat(512)}` })),
})

const ABSENT = { null: null, zero: ZERO_HASH, "left out": undefined }

/**
 * A node that returns logs without the hash and index of their transaction.
 * Response: The log is matched, and `transaction` is null.
 * @param hash what replaces the transaction hash
 */
export const logsWithoutTransaction = (hash: keyof typeof ABSENT = "null"): NodeFault => ({
  name: "logs-without-transaction",
  says: "returns logs without their transaction",
  answer: onLogs((logs) => logs.map((log) => ({ ...log, transactionHash: ABSENT[hash], transactionIndex: null }))),
})

/**
 * A node that returns every log twice.
 * Response: Identical logs are deduplicated and counted.
 */
export const duplicateLogs = (): NodeFault => ({
  name: "duplicate-logs",
  says: "returns every log twice",
  answer: onLogs((logs) => logs.flatMap((log) => [log, { ...log }])),
})

export const logsInDisorder = (): NodeFault => ({
  name: "logs-in-disorder",
  says: "returns logs newest first",
  answer: onLogs((logs) => logs.toReversed()),
})

/**
 * A node that returns two different logs under one index.
 * Response: The response is rejected.
 */
export const contradictingLogs = (): NodeFault => ({
  name: "contradicting-logs",
  says: "returns two different logs under one index",
  answer: onLogs((logs) => logs.flatMap((log) => [log, { ...log, data: `0x${"1".repeat(64)}` }])),
})

/**
 * A node that marks logs as removed although they are on the chain.
 * Response: Only hashes decide what is retracted. A response with a removed log is rejected.
 */
export const removedLogs = (): NodeFault => ({
  name: "removed-logs",
  says: "marks logs as removed that are on the chain",
  answer: onLogs((logs) => logs.map((log) => ({ ...log, removed: true }))),
})

/**
 * A node that returns logs under the hash of another block.
 * Response: The response is rejected, and another node is tried.
 */
export const logsOfOtherBlock = (): NodeFault => ({
  name: "logs-of-other-block",
  says: "returns logs under the hash of another block",
  answer: onLogs((logs) => logs.map((log) => ({ ...log, blockHash: `0x${"bad0".repeat(16)}` }))),
})

/**
 * A node that returns logs from outside the requested range.
 * Response: The response is rejected, and another node is tried.
 */
export const logsOutside = (): NodeFault => ({
  name: "logs-outside",
  says: "returns logs from outside the requested range",
  answer: onLogs((logs) => logs.map((log) => ({ ...log, blockNumber: "0xffffff" }))),
})

/**
 * A node that returns logs with other data, under the right block hash. This is undetectable: nothing else in the
 * response contradicts the data.
 */
export const alteredLogs = (): NodeFault => ({
  name: "altered-logs",
  says: "returns logs with other data, under the right block hash",
  answer: onLogs((logs) => logs.map((log) => ({ ...log, data: `0x${"2".repeat(64)}` }))),
})
