import { Effect, Result } from "effect"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { Answer, Call, Unread } from "../../rpc/client.ts"
import { type RpcFailure, withRemedy } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Retry } from "../../rpc/range.ts"
import type { Log } from "../../wire/logs.ts"
import { toQuantity } from "../../wire/values.ts"
import { getLogs, readAnswers } from "./calls.ts"

/** A requested piece of a range. */
export interface Asked {
  readonly node: RpcNode
  /** The last block of the piece. */
  readonly end: number
  readonly unread: Unread
}

/** Requests as much of a range as the node accepts. The calls in `last` are sent with the last piece. */
export const askForPiece = (
  node: RpcNode,
  from: number,
  to: number,
  filters: ReadonlyArray<LogFilter>,
  last: ReadonlyArray<Call>,
  maxBlocks = Number.POSITIVE_INFINITY,
): Effect.Effect<Asked> =>
  Effect.suspend(() => {
    const end = from + node.range.take(Math.min(to - from + 1, maxBlocks)) - 1
    const where = { fromBlock: toQuantity(from), toBlock: toQuantity(end) }
    const logs = filters.map((filter) => getLogs(filter, where))
    const unread = node.client.ask(end === to ? [...logs, ...last] : logs)
    return Effect.map(unread, (unread) => ({ node, end, unread }))
  })

/** The answers to a piece. Fails if one of the first `count`, which are for logs, is a failure. */
const answersOf = ({ unread }: Asked, count: number): Unread =>
  Effect.tap(unread, (answers) => Effect.fromResult(Result.all(answers.slice(0, count))))

/**
 * Reads the logs of a range in pieces that the node accepts. The calls in `last` are sent with the last piece, and
 * their answers are returned as `more`.
 *
 * @param asked the first piece, if it was already requested
 */
export const logsInPieces = Effect.fnUntraced(function* (
  node: RpcNode,
  from: number,
  to: number,
  filters: ReadonlyArray<LogFilter>,
  last: ReadonlyArray<Call>,
  asked: Asked | null,
): Effect.fn.Return<{ readonly logs: ReadonlyArray<Log>; readonly more: ReadonlyArray<Answer> }, RpcFailure> {
  const pieces: Array<ReadonlyArray<Log>> = []
  let more: ReadonlyArray<Answer> = []
  let ahead = asked
  let retry: Retry | null = null
  for (let at = from; at <= to;) {
    const piece: Asked = ahead ?? (yield* askForPiece(node, at, to, filters, last, retry?.blocks))
    const { end } = piece
    ahead = null
    const blocks = end - at + 1
    const result = yield* Effect.result(answersOf(piece, filters.length))
    if (Result.isFailure(result)) {
      const { failure } = result
      retry = node.range.failed(at, blocks, failure, retry)
      if (retry !== null) continue
      return yield* blocks === 1 ? withRemedy(failure, `the logs of block ${at}`) : failure
    }
    const answers = result.success
    const logs = yield* readAnswers(node, answers.slice(0, filters.length), at, end)
    node.range.answered(at, blocks, logs.length, retry)
    retry = null
    pieces.push(logs)
    more = answers.slice(filters.length)
    at = end + 1
  }
  return { logs: pieces.length === 1 ? pieces[0]! : pieces.flat(), more }
})
