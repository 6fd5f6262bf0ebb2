/*
 * The two ways to read the logs of a few blocks near the head from one node.
 *
 * A *filtered* read asks only for the logs that monitors want. A *whole* read asks for all logs. It is larger, but any log in
 * it shows that the node has the logs of that block, which an empty filtered answer does not.
 */
import { Effect, Result } from "effect"
import type { WantedLogs } from "../../routing/log-routing.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { type Log, numberedByBlock } from "../../wire/logs.ts"
import { logsOfBlocks } from "./log-reads.ts"
import { renumber } from "./numbering.ts"
import { isRefusal, NO_FILTER } from "./whole-blocks.ts"

/** The filters of a whole read. */
export const UNFILTERED = [NO_FILTER]

/** Groups logs by the number of their block. */
export const groupByBlock = (logs: ReadonlyArray<Log>) => Map.groupBy(logs, ({ block }) => block)

/** Reads the wanted logs of the blocks. */
export const readFiltered = (
  node: RpcNode,
  blocks: ReadonlyArray<Header>,
  { filters }: WantedLogs,
  trustsLogs = false,
) => Effect.flatMap(logsOfBlocks(node, blocks, filters, trustsLogs), (logs) => renumber(node, logs))

/** Reads all logs of the blocks. If the node insists on a filter, reads only the wanted ones, and notes that for the node. */
export const readWhole = Effect.fnUntraced(function* (
  node: RpcNode,
  blocks: ReadonlyArray<Header>,
  wanted: WantedLogs,
  trustsLogs = false,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  const firstBlock = blocks[0]!.number
  const lastBlock = blocks.at(-1)!.number
  if (node.logs.needsFilter(firstBlock)) {
    node.logs.filterUpTo(lastBlock)
    return yield* readFiltered(node, blocks, wanted)
  }

  const whole = yield* Effect.result(logsOfBlocks(node, blocks, UNFILTERED, trustsLogs))
  if (Result.isSuccess(whole)) {
    if (whole.success.length > 0) node.logs.servedUnfiltered()
    const logsOfEachBlock = [...groupByBlock(whole.success).values()]
    return logsOfEachBlock.flatMap(numberedByBlock)
  }

  if (!isRefusal(whole.failure)) return yield* whole.failure
  const logs = yield* readFiltered(node, blocks, wanted)
  node.logs.refusedUnfiltered(lastBlock)
  return logs
})
