/* Reads the logs and transactions with which a queue has announced calls since its last sample. */
import { Effect, Result } from "effect"
import { NEAR_BLOCKS } from "../config.ts"
import { chainChanged } from "../reading/block-reads.ts"
import type { Chain, Reading } from "../reading/chain.ts"
import { logsOfRange, type RangeOfLogs } from "../reading/logs/log-reads.ts"
import type { LogFilter } from "../routing/log-filter.ts"
import { isTransient } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import type { Log } from "../wire/logs.ts"
import { readTransaction, type Transaction } from "../wire/transactions.ts"
import { TimeLimits } from "./time-limits.ts"
import type { QueueBlock } from "./waiting-call.ts"

/** How many requests for older logs one sample may cost. */
export const REQUESTS_PER_SAMPLE = 50

const onForkOf =
  (block: QueueBlock) =>
  ({ logs, begin, end }: RangeOfLogs): Reading<{ readonly logs: ReadonlyArray<Log>; readonly first: number }> =>
    end.hash === block.hash
      ? Effect.succeed({ logs, first: begin.number })
      : chainChanged(`there are two blocks ${block.number}`)

/**
 * Reads the newest logs up to the sampled block, on its fork, and returns them with the first block that was read.
 *
 * Only the last `NEAR_BLOCKS` must be read, so no pruned or long range can keep a monitor from its new calls. Older blocks
 * are read as far as one request serves them. That includes some before `from`, because a node may have omitted a log of a
 * block that it had just got.
 */
export const recentLogs = ({ nodes }: Chain, filter: LogFilter, from: number, block: QueueBlock) => {
  const needed = Math.max(from, block.number - NEAR_BLOCKS + 1)
  const read = (node: RpcNode) => {
    const readFrom = (first: number) => logsOfRange(node, first, block.number, [filter], null)
    const wanted = Math.max(from - NEAR_BLOCKS, block.number - node.range.usual + 1, node.lowest)
    if (wanted >= needed) return readFrom(needed)
    return readFrom(wanted).pipe(
      Effect.catch((failure) => (isTransient(failure) ? Effect.fail(failure) : readFrom(needed))),
    )
  }
  return Effect.flatMap(nodes.use(read, { from: needed }), onForkOf(block))
}

/**
 * Reads all logs after one block, up to the sampled one. The result is null for a long range that would take many requests,
 * or that the nodes do not give, because they may never do so again.
 */
export const logsSince = (
  { nodes }: Chain,
  filter: LogFilter,
  last: number,
  block: QueueBlock,
): Reading<ReadonlyArray<Log> | null> => {
  const from = last + 1
  const blocks = block.number - last
  const isLong = blocks > NEAR_BLOCKS
  const read = (node: RpcNode) =>
    isLong && blocks > REQUESTS_PER_SAMPLE * node.range.usual
      ? Effect.succeed(null)
      : logsOfRange(node, from, block.number, [filter], null)
  return nodes.use(read, { from }).pipe(
    Effect.catchTag("RpcFailure", (failure) => (isLong ? Effect.succeed(null) : Effect.fail(failure))),
    Effect.flatMap((range) =>
      range === null ? Effect.succeed(null) : Effect.map(onForkOf(block)(range), ({ logs }) => logs),
    ),
  )
}

/** Reads transactions by their hashes. Those that the preferred node does not give in time are left out. */
export const readTransactions = (
  { nodes }: Chain,
  hashes: ReadonlyArray<string>,
): Effect.Effect<ReadonlyMap<string, Transaction>> =>
  Effect.gen(function* () {
    const found = new Map<string, Transaction>()
    if (hashes.length === 0) return found
    const { client } = yield* nodes.preferred
    const distinct = [...new Set(hashes)]
    const answers = yield* client.batch(
      distinct.map((hash) => ({ method: "eth_getTransactionByHash", params: [hash] })),
    )
    for (const [i, answer] of answers.entries()) {
      const transaction = Result.getOrNull(Result.try(() => readTransaction(Result.getOrNull(answer), 0)[0]))
      if (transaction != null) found.set(distinct[i]!, transaction)
    }
    return found
  }).pipe(
    (read) => TimeLimits.use(({ detailsMs }) => Effect.timeout(read, detailsMs)),
    Effect.orElseSucceed(() => new Map()),
  )
