import { Effect, Result } from "effect"
import { callOnceExecuted } from "../../reading/logs/executed.ts"
import { getLogs, readAnswers } from "../../reading/logs/get-logs.ts"
import { logsInPieces } from "../../reading/logs/log-reads.ts"
import { refusesAny } from "../../reading/logs/refused.ts"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { Answer } from "../../rpc/client.ts"
import { isTooLarge, isTransient } from "../../rpc/errors.ts"
import type { Nodes } from "../../rpc/nodes.ts"
import { shrinkRange } from "../../rpc/range-size.ts"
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

/** The search of an address's past begins with `firstRange` blocks, and ends at the timeout or with enough logs. */
const PAST = { firstRange: 250, timeout: "10 seconds", enoughLogs: 10_000 } as const

/** Searches in growing ranges towards the first block. It may take many calls, so it is made once for an address. */
export const searchPast = Effect.fnUntraced(function* (
  nodes: Nodes,
  filters: ReadonlyArray<LogFilter>,
  head: number,
): Effect.fn.Return<Searched> {
  const logs: Array<Log> = []
  let to = head
  const ended = yield* Effect.gen(function* () {
    while (to >= 0 && logs.length < PAST.enoughLogs) {
      const from = Math.max(0, to - Math.max(PAST.firstRange, head - to) + 1)
      const pieces = yield* retryTransient(
        nodes.use((node) => logsInPieces(node, from, to, filters, () => [], null), { from }),
      )
      for (const piece of pieces) for (const log of piece.logs) logs.push(log)
      to = from - 1
      // Receipts take a call for each block.
      if (nodes.list.every((node) => refusesAny(node, filters))) break
    }
  }).pipe(Effect.timeout(PAST.timeout), Effect.result)
  const failure = Result.isFailure(ended) ? ended.failure : null
  const hasFailed = failure?._tag === "RpcFailure" ? isTransient(failure) : failure !== null && to === head
  return { logs, from: to + 1, hasFailed }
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
  let [to, size] = [head, RANGE.most]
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
  return { logs: found.flat(), from: to + 1, hasFailed: Result.isFailure(ended) && found.length === 0 }
})
