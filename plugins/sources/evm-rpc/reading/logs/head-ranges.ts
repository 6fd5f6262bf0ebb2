import { Effect, Result } from "effect"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { Answer, Call } from "../../rpc/client.ts"
import { type RpcFailure, withRemedy } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { RangeLimit, Retry } from "../../rpc/range-size.ts"
import type { Header } from "../../wire/header.ts"
import type { Log } from "../../wire/logs.ts"
import { toQuantity } from "../../wire/values.ts"
import { blockByNumber, changed, lacks } from "../block-reads.ts"
import { heightReader } from "../gaps.ts"
import { batchOnceExecuted } from "./executed.ts"
import { getLogs, readEachAnswer } from "./get-logs.ts"
import { isRefusal } from "./whole-blocks.ts"

/**
 * The node's limit on blocks per request for these filters. Unfiltered answers are far larger and have their own, so
 * that their refusals do not shrink the other ranges.
 */
export const rangeLimitOf = (node: RpcNode, filters: ReadonlyArray<LogFilter>): RangeLimit =>
  filters.some(({ address, topics }) => address === null && topics.length === 0) ? node.unfilteredRange : node.range

/** Fails unless the answer is this block. A node that lacks it would silently leave out logs. */
export const checkHasBlock = Effect.fnUntraced(function* (node: RpcNode, answer: Answer, { number, hash }: Header) {
  const own = yield* heightReader(node)(answer, number)
  if (own === null) return yield* lacks(node, number)
  if (own.hash !== hash) return yield* changed(node, `the node has another block ${number}`)
})

interface RangeLogs {
  readonly logs: ReadonlyArray<Log>
  /** The last log of each answer. */
  readonly lasts: ReadonlyArray<Log>
}

/** Returns the block ranges for one batched request: up to `maxRanges` if the node has served their size, and otherwise one. */
const rangesOf = (limit: RangeLimit, from: number, to: number, most: number, maxRanges: number) => {
  const size = limit.take(Math.min(to - from + 1, most))
  const length = limit.hasServed(size) ? Math.min(Math.max(1, maxRanges), Math.ceil((to - from + 1) / size)) : 1
  return Array.from({ length }, (_, i) => ({
    from: from + i * size,
    to: Math.min(to, from + (i + 1) * size - 1),
  }))
}

/**
 * Reads the logs of the blocks `from` to `last`, in ranges as large as the node allows.
 *
 * @param proof a known block, no older than `last`, which each request must show that the node has
 * @param extra calls for the first request
 */
export const logsNearHead = Effect.fnUntraced(function* (
  node: RpcNode,
  from: number,
  last: number,
  proof: Header | null,
  filters: ReadonlyArray<LogFilter>,
  extra: ReadonlyArray<Call> = [],
): Effect.fn.Return<RangeLogs & { readonly extra: ReadonlyArray<Answer> }, RpcFailure> {
  const limit = rangeLimitOf(node, filters)
  const read: Array<RangeLogs> = []
  let extraAnswers: ReadonlyArray<Answer> = []
  const proofCalls = proof === null ? [] : [blockByNumber(proof.number)]
  let retry = null as Retry | null
  for (let at = from; at <= last;) {
    const first = [...proofCalls, ...(at === from ? extra : [])]
    const fitting = Math.floor((node.client.batchSize - first.length - Number(node.execution.isLater)) / filters.length)
    const ranges = rangesOf(limit, at, last, retry?.blocks ?? Infinity, fitting)
    const calls = ranges.flatMap(({ from, to }) =>
      filters.map((filter) => getLogs(filter, { fromBlock: toQuantity(from), toBlock: toQuantity(to) })),
    )
    const all = [...first, ...calls]
    const response = yield* Effect.result(
      proof === null ? node.client.batch(all) : batchOnceExecuted(node, all, ranges.at(-1)!.to),
    )
    if (proof !== null && Result.isSuccess(response)) yield* checkHasBlock(node, response.success[0]!, proof)
    const answers = Result.getOrElse(response, (failure) => all.map((): Answer => Result.fail(failure)))
    if (at === from) extraAnswers = answers.slice(proofCalls.length, first.length)
    for (const [i, { to }] of ranges.entries()) {
      const blocks = to - at + 1
      const own = answers.slice(first.length + i * filters.length).slice(0, filters.length)
      const failure = own.find(Result.isFailure)?.failure
      if (failure !== undefined) {
        retry = limit.failed(at, blocks, failure, retry)
        // A refusal in unknown words shrinks the range once it has been repeated.
        if (retry !== null || (blocks > 1 && isRefusal(failure) && failure.timedOut !== true)) break
        return yield* blocks === 1 ? withRemedy(failure, `the logs of block ${at}`) : failure
      }
      read.push(yield* readEachAnswer(node, own, at, to))
      limit.answered(at, blocks, read.at(-1)!.logs.length, retry)
      retry = null
      at = to + 1
    }
  }
  return { logs: read.flatMap(({ logs }) => logs), lasts: read.flatMap(({ lasts }) => lasts), extra: extraAnswers }
})
