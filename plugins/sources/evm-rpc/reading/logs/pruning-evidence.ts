/*
 * Reads single blocks from a node to find out whether it still has their logs. The checks for pruned logs are built on this.
 *
 * A node that has pruned logs may keep the headers and answer `[]` to `eth_getLogs`. So that answer is compared with what
 * else is known of the block: its bloom (a field of the header that is all zeros if the block has no logs), its number of
 * transactions, and its receipts.
 *
 * For example, the receipts of block 500 hold a log, but `eth_getLogs` for that very log answers `[]`: the block is pruned.
 * If only its bloom announces logs and the node serves no receipts, it is merely suspect, because some chains have false
 * blooms.
 */
import { Effect } from "effect"
import { Allowance } from "../../../../shared/json-rpc/index.ts"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { Call } from "../../rpc/client.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import type { Log } from "../../wire/logs.ts"
import { blockByNumber, blockNumbers, headerAt } from "../block-reads.ts"
import { hasEmptyBloom } from "./bloom-check.ts"
import { callOnceExecuted } from "./executed.ts"
import { getLogs } from "./get-logs.ts"
import { logsInReceipts, onlyBlock, sampleReceipts, sendChecks, unfilteredLogs } from "./whole-blocks.ts"

/** The most headers that a search asks for in one request. */
export const HEADERS_AT_ONCE = 100

/**
 * What one block shows about a node:
 *
 * - A log: the node returns this log of the block.
 * - `pruned`: the block has logs that the node does not return.
 * - `suspect`: only the block's bloom or its missing receipts suggest that.
 * - `no-evidence`: the block has no logs, or the node does not let us find out.
 */
export type BlockEvidence = Log | "pruned" | "suspect" | "no-evidence"

/** Whether the header has a bloom that announces logs. A bloom of zeros is decoded as null. */
export const hasBloom = ({ bloom }: Header): boolean => bloom !== null

/** Whether the header lists any transaction. */
export const hasTransactions = ({ transactions }: Header): boolean => (transactions ?? 0) > 0

/** Whether a block probably has logs. Where headers have no blooms of their own, transactions are the best guess. */
export const mayHaveLogs = (node: RpcNode, header: Header): boolean =>
  hasBloom(header) || (!hasEmptyBloom(header, node.logs) && hasTransactions(header))

/** Whether the raw result of `eth_getLogs` holds any log. */
export const hasLogs = (result: unknown): boolean => Array.isArray(result) && result.length > 0

/** The filter that asks for one known log. A filter is used because some nodes prune only the index that filters use. */
export const filterForLog = (log: Log): LogFilter => ({
  address: [log.address],
  topics: log.topics.map((topic) => [topic]),
})

/** The call that asks for one known log by the number of its block. */
export const callForLog = (log: Log): Call => getLogs(filterForLog(log), onlyBlock(log.block))

/** Fetches the headers at these heights, and leaves out those that the node lacks or refuses. */
export const headersAt = Effect.fnUntraced(function* (node: RpcNode, numbers: ReadonlyArray<number>) {
  const answers = yield* sendChecks(node, numbers.map(blockByNumber))
  const headers = yield* Effect.forEach(numbers, (number, i) =>
    headerAt(node, answers[i]!, number).pipe(
      Effect.catchIf(
        ({ kind }) => kind === "missing" || kind === "refused",
        () => Effect.succeed(null),
      ),
    ),
  )
  const found = headers.filter((header) => header !== null)
  if (found.some(hasBloom)) node.logs.learn("bloom")
  return found
})

/** Finds the first wanted header from `from` to `to`. It is usually near, so the batches grow: 4, 20, and then 100. */
export const findHeader = Effect.fnUntraced(function* (
  node: RpcNode,
  from: number,
  to: number,
  isWanted: (header: Header) => boolean,
) {
  let start = from
  let batchSize = 4
  while (start <= to) {
    const end = Math.min(to, start + batchSize - 1)
    const headers = yield* headersAt(node, blockNumbers(start, end))
    const found = headers.find(isWanted)
    if (found !== undefined) return found
    start += batchSize
    batchSize = Math.min(HEADERS_AT_ONCE, 5 * batchSize)
  }
  return null
})

/** Reads some logs of a block from its block receipts, or else from the receipts of single transactions. */
export const logsInAnyReceipts = (node: RpcNode, block: Pick<Header, "number" | "hash">) =>
  Effect.flatMap(logsInReceipts(node, block), (logs) =>
    logs === "unusable" ? sampleReceipts(node, block) : Effect.succeed(logs),
  )

/**
 * Whether a block seems to have logs that the node lacks.
 *
 * @param unfiltered the node's answer when asked for all logs of the block; null if it refused
 */
export const seemsToLackLogs = Effect.fnUntraced(function* (
  node: RpcNode,
  block: Header,
  unfiltered: ReadonlyArray<Log> | null,
) {
  if (unfiltered !== null) {
    if (unfiltered.length > 0) return false
    if (hasBloom(block)) return true
  }
  if (!hasTransactions(block)) return false
  const receipts = yield* logsInAnyReceipts(node, block)
  return receipts === "none"
})

/** Whether `eth_getLogs` returns a known log. The answer is dropped at once, so it has no memory allowance. */
const returnsLog = (node: RpcNode, log: Log): Effect.Effect<boolean, RpcFailure> =>
  callOnceExecuted(node, callForLog(log), log.block).pipe(Effect.provideService(Allowance, null), Effect.map(hasLogs))

/** Looks for any log of a block, and checks whether the node returns it when asked with a filter. */
export const examineBlock = Effect.fnUntraced(function* (
  node: RpcNode,
  block: Header,
): Effect.fn.Return<BlockEvidence, RpcFailure> {
  // Receipts may hold logs that are neither in the bloom nor in `eth_getLogs`, such as Polygon's state syncs. So a log in
  // the receipts of a block without a bloom is no proof of pruning.
  const receipts = hasBloom(block) ? yield* logsInReceipts(node, block) : "unusable"
  if (typeof receipts !== "string") {
    const [log] = receipts
    if (log === undefined) return "no-evidence"
    return (yield* returnsLog(node, log)) ? log : "pruned"
  }

  const [unfiltered = null] = yield* unfilteredLogs(node, [block])
  const logs = unfiltered ?? (yield* logsInAnyReceipts(node, block))
  const log = typeof logs === "string" ? undefined : logs[0]
  if (log !== undefined) {
    if (yield* returnsLog(node, log)) return log
    const mayBeOnlyInReceipts = unfiltered === null && !hasBloom(block)
    return mayBeOnlyInReceipts ? "no-evidence" : "pruned"
  }

  if (receipts === "none" && hasTransactions(block)) return "pruned"
  return (yield* seemsToLackLogs(node, block, unfiltered)) ? "suspect" : "no-evidence"
})
