/* Reads the logs in which a queue announces its calls: those since its last sample, and bit by bit those of its past. */
import { Effect, Result } from "effect"
import { chainChanged } from "../reading/block-reads.ts"
import type { Chain, Reading } from "../reading/chain.ts"
import { headersOrNull } from "../reading/gaps.ts"
import { getLogs, readAnswers } from "../reading/logs/get-logs.ts"
import { logsOfRange } from "../reading/logs/log-reads.ts"
import type { LogFilter } from "../routing/log-filter.ts"
import { isTransient } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import { shrinkRange } from "../rpc/range-size.ts"
import type { Log } from "../wire/logs.ts"
import { readTransaction, type Transaction } from "../wire/transactions.ts"
import { toQuantity } from "../wire/values.ts"
import type { QueueBlock } from "./waiting-call.ts"

/**
 * Reads the logs from a block up to the sampled one, on its fork.
 *
 * @param overlap how many earlier blocks are read too, as far as that costs no further request
 */
export const logsBetween = (
  { nodes }: Chain,
  filter: LogFilter,
  from: number,
  block: QueueBlock,
  overlap = 0,
): Reading<ReadonlyArray<Log>> =>
  nodes
    .use(
      (node) => {
        const first = Math.min(from, Math.max(0, from - overlap, block.number - node.range.usual + 1))
        return logsOfRange(node, first, block.number, [filter], null)
      },
      { from },
    )
    .pipe(
      Effect.flatMap(({ logs, end }) =>
        end.hash === block.hash ? Effect.succeed(logs) : chainChanged(`there are two blocks ${block.number}`),
      ),
    )

/** How far back the past is searched if a node does not answer for all of it at once. Few calls wait for longer. */
const SEARCHED_DAYS = 60

/** How many requests the search may cost in all, and for one sample. The next sample continues it. */
const MAX_REQUESTS = 2000
const REQUESTS_PER_SAMPLE = 50

/** How long the search may keep a sample waiting, and with it the message about a new call. */
const TIME_PER_SAMPLE = "3 seconds"

/** Where the search for the calls that waited before a monitor began stands. It goes backwards. */
export interface Search {
  /** The newest block that is still to be searched. */
  readonly to: number
  /** How many blocks the next request asks for. */
  readonly blocks: number
  readonly requests: number
  /** The time of the sample that began it, in seconds since 1970. */
  readonly beganAt: number
}

export const searchUpTo = (to: number, { timestamp }: QueueBlock): Search | null =>
  to < 0 ? null : { to, blocks: to + 1, requests: 0, beganAt: timestamp ?? 0 }

/** Whether a search has cost all that it may, before it has gone back far enough. */
export const isGivenUp = ({ requests }: Search): boolean => requests >= MAX_REQUESTS

/** The sizes of a live range must not be learnt from this one, and a refusal of so old a range must not bench the node. */
const askForPast = Effect.fnUntraced(function* (node: RpcNode, filter: LogFilter, from: number, to: number) {
  const answers = yield* node.client.batch([getLogs(filter, { fromBlock: toQuantity(from), toBlock: toQuantity(to) })])
  return yield* readAnswers(node, answers, from, to)
})

/** What a search has found during one sample. */
interface Progress {
  /** Oldest first. */
  logs: ReadonlyArray<Log>
  /** Null once the search is complete. */
  search: Search | null
}

/** Asks a node for one range after the other. It notes each step in `progress`, because it may be cut short. */
const searchOn = Effect.fnUntraced(function* (node: RpcNode, filter: LogFilter, progress: Progress) {
  for (let asked = 0; asked < REQUESTS_PER_SAMPLE; asked++) {
    if (progress.search === null || isGivenUp(progress.search)) return
    const search = { ...progress.search, requests: progress.search.requests + 1 }
    const { to, blocks } = search
    const from = Math.max(0, to - blocks + 1)
    // A request that takes all the time of a sample is too large.
    progress.search = { ...search, blocks: asked === 0 ? Math.ceil(blocks / 4) : blocks }
    const result = yield* Effect.result(askForPast(node, filter, from, to))
    if (Result.isSuccess(result)) {
      progress.logs = [...result.success, ...progress.logs]
      progress.search = from === 0 ? null : { ...search, to: from - 1 }
    } else if (isTransient(result.failure)) return
    else {
      const smaller = shrinkRange({ blocks, cap: blocks }, from, to - from + 1, result.failure)
      progress.search = { ...search, blocks: Math.max(1, smaller.blocks) }
    }
  }
})

/** Continues a search for as long as one sample allows. */
export const searchPast = Effect.fnUntraced(function* (
  { nodes }: Chain,
  filter: LogFilter,
  block: QueueBlock,
  begun: Search,
) {
  const progress: Progress = { logs: [], search: begun }
  const candidates = nodes.ready({})
  // The nodes take turns, because one may have dropped old logs that another has.
  const node = candidates[begun.requests % candidates.length]
  if (node === undefined) return progress
  yield* Effect.timeoutOption(searchOn(node, filter, progress), TIME_PER_SAMPLE)
  const { logs, search } = progress
  if (search === null || search.to === begun.to) return progress
  const [header] = yield* Effect.orElseSucceed(
    Effect.timeout(headersOrNull(node, [search.to]), TIME_PER_SAMPLE),
    () => [],
  )
  const age = (block.timestamp ?? 0) - (header?.timestamp ?? Infinity)
  return { logs, search: age > SEARCHED_DAYS * 86_400 ? null : search }
})

const TRANSACTIONS_TIME = "3 seconds"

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
    Effect.timeout(TRANSACTIONS_TIME),
    Effect.orElseSucceed(() => new Map()),
  )
