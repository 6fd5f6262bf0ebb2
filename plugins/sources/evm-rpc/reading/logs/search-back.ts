import { Effect, Result } from "effect"
import { batchOnceExecuted, callOnceExecuted } from "./executed.ts"
import { getLogs, readAnswers } from "./get-logs.ts"
import { refusesAny } from "./refused.ts"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { Answer } from "../../rpc/client.ts"
import { isTooLarge, isTransient, type RpcFailure } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import { type RangeLimit, type Retry, shrinkRange } from "../../rpc/range-size.ts"
import type { Log } from "../../wire/logs.ts"
import { toQuantity } from "../../wire/values.ts"
import { retryTransient } from "../retry.ts"

/* Searches logs backwards from the head, as far as the node allows. */

export interface Searched {
  readonly logs: ReadonlyArray<Log>
  /** The oldest block that was searched. */
  readonly from: number
  /** Whether the nodes failed in a way that may pass, and not because of their limits. */
  readonly hasFailed: boolean
}

/**
 * A search of the past ends at the timeout, or when an address has enough logs. Where logs come from receipts, which take a
 * call for each block, it reads only `receiptBlocks`. The blocks since an earlier search get longer, because a gap before
 * them would void that search.
 */
const PAST = { timeout: "10 seconds", sinceSearch: "30 seconds", enoughLogs: 10_000, receiptBlocks: 250 } as const

/** Reads the newest blocks of a range, as many as a node serves in one request. */
const readNewest = Effect.fnUntraced(function* (
  node: RpcNode,
  limit: RangeLimit,
  filters: ReadonlyArray<LogFilter>,
  [first, to]: readonly [number, number],
): Effect.fn.Return<Omit<Searched, "hasFailed">, RpcFailure> {
  for (let retry: Retry | null = null; ;) {
    const blocks = limit.take(Math.min(to - first + 1, retry?.blocks ?? Infinity))
    const from = to - blocks + 1
    const calls = filters.map((filter) => getLogs(filter, { fromBlock: toQuantity(from), toBlock: toQuantity(to) }))
    const read = yield* Effect.result(
      Effect.flatMap(batchOnceExecuted(node, calls, to), (answers) => readAnswers(node, answers, from, to)),
    )
    if (Result.isSuccess(read)) {
      limit.answered(from, blocks, read.success.length, retry)
      return { logs: read.success, from }
    }
    retry = limit.failed(from, blocks, read.failure, retry)
    if (retry === null) return yield* read.failure
  }
})

/**
 * Searches backwards, one request at a time, so that the timeout discards nothing that was answered.
 *
 * @param keep takes the logs of each range, and its first block. If it returns filters, the search goes on with those
 */
export const searchBack = Effect.fnUntraced(function* (
  nodes: Nodes,
  firstFilters: ReadonlyArray<LogFilter>,
  [first, last]: readonly [number, number],
  keep: (logs: ReadonlyArray<Log>, from: number) => ReadonlyArray<LogFilter> | undefined,
  head: number = last,
) {
  let to = last
  let filters = firstFilters
  // The size of a range depends on its filters, so a busy address must not teach it to the searches of others.
  const newLimits = () => new Map(nodes.list.map((node) => [node, node.range.unlearned()]))
  let limits = newLimits()
  const needsReceipts = () => nodes.list.every((node) => refusesAny(node, filters))
  const ended = yield* Effect.gen(function* () {
    while (to >= first && filters.length > 0 && !(needsReceipts() && head - to >= PAST.receiptBlocks)) {
      const { logs, from } = yield* retryTransient(
        nodes.use((node) => readNewest(node, limits.get(node)!, filters, [first, to]), { from: to }),
      )
      const next = keep(logs, from)
      if (next !== undefined) [filters, limits] = [next, newLimits()]
      to = from - 1
    }
  }).pipe(Effect.timeout(first === 0 ? PAST.timeout : PAST.sinceSearch), Effect.result)
  const failure = Result.isFailure(ended) ? ended.failure : null
  const hasFailed = failure?._tag === "RpcFailure" ? isTransient(failure) : failure !== null && to === head
  return { from: to + 1, hasFailed, isRefused: failure === null ? needsReceipts() : failure._tag === "RpcFailure" }
})

/** Searches the past of one address, from the block `last` backwards. It may take many calls, so it is made once. */
export const searchPast = Effect.fnUntraced(function* (
  nodes: Nodes,
  filters: ReadonlyArray<LogFilter>,
  head: number,
  last: number = head,
): Effect.fn.Return<Searched> {
  const logs: Array<Log> = []
  const keep = (found: ReadonlyArray<Log>) => {
    for (const log of found) logs.push(log)
    return logs.length < PAST.enoughLogs ? undefined : []
  }
  return { ...(yield* searchBack(nodes, filters, [0, Math.min(last, head)], keep, head)), logs }
})

/** The blocks of one range. Where a node serves fewer than `least`, only the newest range is read. */
const RANGE = { most: 10_000, least: 1000 }
const RECENT_TIMEOUT = "20 seconds"

/** Searches back to the block `first`, in at most `maxRanges` ranges. It takes few calls on any node. */
export const searchRecent = Effect.fnUntraced(function* (
  nodes: Nodes,
  filters: ReadonlyArray<LogFilter>,
  [first, head]: readonly [number, number],
  maxRanges: number,
): Effect.fn.Return<Searched> {
  const found: Array<ReadonlyArray<Log>> = []
  let to = head
  let size = RANGE.most
  const searching = nodes.use(
    Effect.fnUntraced(function* (node) {
      while (to >= first && found.length < (size < RANGE.least ? 1 : maxRanges) && !refusesAny(node, filters)) {
        const from = Math.max(first, to - size + 1)
        const range = { fromBlock: toQuantity(from), toBlock: toQuantity(to) }
        const answers: Array<Answer> = []
        for (const filter of filters)
          if (!answers.some(Result.isFailure))
            answers.push(yield* Effect.result(callOnceExecuted(node, getLogs(filter, range), to)))
        const failure = answers.find(Result.isFailure)?.failure
        if (failure !== undefined && isTooLarge(failure) && from < to)
          size = shrinkRange({ blocks: size, cap: size }, from, to - from + 1, failure).blocks
        else {
          found.push(yield* readAnswers(node, answers, from, to))
          to = from - 1
        }
      }
    }),
  )
  const ended = yield* Effect.result(Effect.timeout(retryTransient(searching), RECENT_TIMEOUT))
  const isMissing = Result.isFailure(ended) && ended.failure._tag === "RpcFailure" && ended.failure.kind === "missing"
  // A node that has pruned a part of the range may serve its newer half. The whole is tried again next time.
  const half = Math.floor(Math.min(size, head - first + 1) / 2)
  if (isMissing && found.length === 0 && half > 0 && maxRanges > 1)
    return { ...(yield* searchRecent(nodes, filters, [head - half + 1, head], maxRanges)), hasFailed: true }
  return { logs: found.flat(), from: to + 1, hasFailed: Result.isFailure(ended) && found.length === 0 }
})
