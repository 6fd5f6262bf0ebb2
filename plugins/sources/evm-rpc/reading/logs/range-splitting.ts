import { Effect, Result } from "effect"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { Answer, Call, Unread } from "../../rpc/client.ts"
import { type RpcFailure, withRemedy } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Retry } from "../../rpc/range-size.ts"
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

/** The calls to send in the same request as the piece from `from` to `to`. */
export type ExtraCalls = (from: number, to: number) => ReadonlyArray<Call>

/** The logs of a piece, and the answers to its extra calls. */
interface Piece {
  readonly from: number
  readonly to: number
  readonly logs: ReadonlyArray<Log>
  readonly extra: ReadonlyArray<Answer>
}

/** Requests as much of a range as the node accepts. */
export const askForPiece = (
  node: RpcNode,
  from: number,
  to: number,
  filters: ReadonlyArray<LogFilter>,
  extra: ExtraCalls,
  maxBlocks = Number.POSITIVE_INFINITY,
): Effect.Effect<Asked> =>
  Effect.suspend(() => {
    const end = from + node.range.take(Math.min(to - from + 1, maxBlocks)) - 1
    const where = { fromBlock: toQuantity(from), toBlock: toQuantity(end) }
    const logs = filters.map((filter) => getLogs(filter, where))
    const unread = node.client.ask([...logs, ...extra(from, end)])
    return Effect.map(unread, (unread) => ({ node, end, unread }))
  })

/** The answers to a piece. Fails if one of the first `count`, which are for logs, is a failure. */
const answersOf = ({ unread }: Asked, count: number): Unread =>
  Effect.tap(unread, (answers) => Effect.fromResult(Result.all(answers.slice(0, count))))

/**
 * The logs of a range, in as many pieces as the node needs.
 *
 * @param asked the first piece, if it was already requested
 */
export const logsInPieces = Effect.fnUntraced(function* (
  node: RpcNode,
  from: number,
  to: number,
  filters: ReadonlyArray<LogFilter>,
  extra: ExtraCalls,
  asked: Asked | null,
): Effect.fn.Return<ReadonlyArray<Piece>, RpcFailure> {
  const pieces: Array<Piece> = []
  let ahead = asked
  let retry: Retry | null = null
  for (let at = from; at <= to;) {
    const piece: Asked = ahead ?? (yield* askForPiece(node, at, to, filters, extra, retry?.blocks))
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
    pieces.push({ from: at, to: end, logs, extra: answers.slice(filters.length) })
    at = end + 1
  }
  return pieces
})
