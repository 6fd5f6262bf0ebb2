import { Effect, Result } from "effect"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { Answer, Call, Unread } from "../../rpc/client.ts"
import { mayBeUnsupported, type RpcFailure, withRemedy } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Retry } from "../../rpc/range-size.ts"
import type { Header } from "../../wire/header.ts"
import type { Log } from "../../wire/logs.ts"
import { toQuantity } from "../../wire/values.ts"
import { blockByNumber, lacks } from "../block-reads.ts"
import { heightReader } from "../gaps.ts"
import { askOnceExecuted } from "./executed.ts"
import { getLogs, readAnswers, readEachAnswer } from "./get-logs.ts"
import { checkHasBlock, logsNearHead, rangeLimitOf } from "./head-ranges.ts"
import { renumber } from "./numbering.ts"
import { checkNotPruned, probeLogCheck } from "./pruned.ts"
import { type BlockOfLog, checkHash, logsToVerify, verifyBlocks } from "./same-fork.ts"

/** A requested piece of a range. */
interface RequestedPiece {
  readonly node: RpcNode
  /** The last block of the piece. */
  readonly end: number
  readonly unread: Unread
  /** Whether the request was sent without a check that the node has executed the blocks. */
  readonly assumesExecuted: boolean
}

/** The calls to send in the same request as the piece from `from` to `to`. */
type ExtraCalls = (from: number, to: number) => ReadonlyArray<Call>

/** The logs of a piece, and the answers to its extra calls. */
interface Piece {
  readonly from: number
  readonly to: number
  readonly logs: ReadonlyArray<Log>
  /** The last log of the answer to each filter. */
  readonly lasts: ReadonlyArray<Log>
  readonly extra: ReadonlyArray<Answer>
}

/** Requests as much of a range as the node accepts. */
const askForPiece = (
  node: RpcNode,
  from: number,
  to: number,
  filters: ReadonlyArray<LogFilter>,
  extra: ExtraCalls,
  maxBlocks = Number.POSITIVE_INFINITY,
): Effect.Effect<RequestedPiece> =>
  Effect.suspend(() => {
    const end = from + node.range.take(Math.min(to - from + 1, maxBlocks)) - 1
    const where = { fromBlock: toQuantity(from), toBlock: toQuantity(end) }
    const logs = filters.map((filter) => getLogs(filter, where))
    const assumesExecuted = !node.execution.isLater
    const unread = askOnceExecuted(node, [...logs, ...extra(from, end)], end)
    return Effect.map(unread, (unread) => ({ node, end, unread, assumesExecuted }))
  })

/** The answers to a piece. Fails if one of the first `count`, which are for logs, is a failure. */
const answersOf = ({ unread }: RequestedPiece, count: number): Unread =>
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
  asked: RequestedPiece | null,
): Effect.fn.Return<ReadonlyArray<Piece>, RpcFailure> {
  const pieces: Array<Piece> = []
  let ahead = asked
  let retry: Retry | null = null
  for (let at = from; at <= to;) {
    const piece: RequestedPiece = ahead ?? (yield* askForPiece(node, at, to, filters, extra, retry?.blocks))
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
    const { logs, lasts } = yield* readEachAnswer(node, answers.slice(0, filters.length), at, end)
    node.range.answered(at, blocks, logs.length, retry)
    retry = null
    pieces.push({ from: at, to: end, logs, lasts, extra: answers.slice(filters.length) })
    at = end + 1
  }
  return pieces
})

/** The calls for the logs of one block. */
export const callsForBlock = (hash: string, filters: ReadonlyArray<LogFilter>): ReadonlyArray<Call> =>
  filters.map((filter) => getLogs(filter, { blockHash: hash }))

/** Reads the answers to the calls for the logs of a block. */
export const readBlockLogs = Effect.fnUntraced(function* (
  node: RpcNode,
  answers: ReadonlyArray<Answer>,
  block: Pick<Header, "number" | "hash">,
) {
  const logs = yield* readAnswers(node, answers, block.number, block.number)
  for (const log of logs) yield* checkHash(node, log, block)
  return logs
})

/**
 * The logs of exactly these blocks, by hash or in ranges, whichever takes fewer calls.
 *
 * @param isTrusted whether an answer by hash counts without the header that shows that the node has the block
 */
export const logsOfBlocks = Effect.fnUntraced(function* (
  node: RpcNode,
  blocks: ReadonlyArray<Header>,
  filters: ReadonlyArray<LogFilter>,
  isTrusted = false,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  const limit = rangeLimitOf(node, filters)
  const first = blocks[0]!.number
  // A limit of one block makes every read go by hash. Those reads must count towards the trial of a longer range, or a
  // limit that one large block has lowered would never grow back.
  const isAtOneBlock = limit.usual === 1 && blocks.length > 1
  const ranges = Math.ceil((blocks.at(-1)!.number - first + 1) / (isAtOneBlock ? limit.blocks : limit.usual))
  if (!node.logsByHash || ranges < blocks.length) return yield* logsByRange(node, blocks, filters)
  return yield* logsByHash(node, blocks, filters, isTrusted).pipe(
    Effect.tap((logs) =>
      Effect.sync(() => {
        if (isAtOneBlock) limit.answered(first, 1, Math.ceil(logs.length / blocks.length), null)
      }),
    ),
    Effect.catchIf(mayBeUnsupported, () =>
      Effect.tap(logsByRange(node, blocks, filters), () => {
        node.logsByHash = false
        return Effect.void
      }),
    ),
  )
})

const isEmpty = (answer: Answer): boolean =>
  Result.isSuccess(answer) && Array.isArray(answer.success) && answer.success.length === 0

const logsByHash = Effect.fnUntraced(function* (
  node: RpcNode,
  blocks: ReadonlyArray<Header>,
  filters: ReadonlyArray<LogFilter>,
  isTrusted: boolean,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  const last = blocks.at(-1)!
  // Some nodes return `[]` for a hash that they do not know.
  const proof = isTrusted ? [] : [blockByNumber(last.number)]
  const all = yield* node.client.batch([...proof, ...blocks.flatMap(({ hash }) => callsForBlock(hash, filters))])
  const answers = all.slice(proof.length)
  if (!isTrusted && answers.some(isEmpty)) yield* checkHasBlock(node, all[0]!, last)
  const logs: Array<Log> = []
  for (const [i, block] of blocks.entries()) {
    const own = answers.slice(i * filters.length, (i + 1) * filters.length)
    for (const log of yield* readBlockLogs(node, own, block)) logs.push(log)
  }
  return logs
})

const logsByRange = Effect.fnUntraced(function* (
  node: RpcNode,
  blocks: ReadonlyArray<Header>,
  filters: ReadonlyArray<LogFilter>,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  const wanted = new Map(blocks.map((block) => [block.number, block]))
  const { logs } = yield* logsNearHead(node, blocks[0]!.number, blocks.at(-1)!.number, blocks.at(-1)!, filters)
  const kept: Array<Log> = []
  for (const log of logs) {
    const block = wanted.get(log.block)
    if (block === undefined) continue
    yield* checkHash(node, log, block)
    kept.push(log)
  }
  return kept
})

/** The logs of a range, with the block data that their events need. */
export interface RangeOfLogs {
  readonly logs: ReadonlyArray<Log>
  /** Timestamps of the headers that were read, which include the blocks whose logs have none. Null if a header has none. */
  readonly timestamps: ReadonlyMap<number, number | null>
  /** The first and the last block of the range. */
  readonly begin: Header
  readonly end: Header
}

/** The calls for the last and the first header of a range, which are sent with the calls for its logs. */
const endsOf = (from: number, to: number): ReadonlyArray<Call> => (from === to ? [to] : [to, from]).map(blockByNumber)

/**
 * The calls for headers and the probe log that go with each piece of a range. Each request may reach another machine,
 * so each piece has its own probe log and last header. The last piece has both ends.
 */
const extraCalls =
  (node: RpcNode, from: number, to: number): ExtraCalls =>
  (start, end) => [...(end === to ? endsOf(from, to) : [blockByNumber(end)]), ...probeLogCheck(node, start)]

/** Sends the first request of `logsOfRange` ahead of time. */
export const askForRange = (
  node: RpcNode,
  from: number,
  to: number,
  filters: ReadonlyArray<LogFilter>,
): Effect.Effect<RequestedPiece> => {
  const last = endsOf(from, to)
  return filters.length === 0
    ? Effect.map(node.client.ask(last), (unread) => ({ node, end: to, unread, assumesExecuted: false }))
    : askForPiece(node, from, to, filters, extraCalls(node, from, to))
}

/**
 * Reads the logs of a range, which the node must have completely. Without filters, reads only its first and last
 * header.
 *
 * @param asked the result of `askForRange`, or null to send the request now
 */
export const logsOfRange = Effect.fnUntraced(function* (
  node: RpcNode,
  from: number,
  to: number,
  filters: ReadonlyArray<LogFilter>,
  asked: RequestedPiece | null,
): Effect.fn.Return<RangeOfLogs, RpcFailure> {
  const ahead = asked ?? (yield* askForRange(node, from, to, filters))
  const ends = endsOf(from, to)
  const pieces =
    filters.length === 0 ? [] : yield* logsInPieces(node, from, to, filters, extraCalls(node, from, to), ahead)
  const logs = pieces.length === 1 ? pieces[0]!.logs : pieces.flatMap((piece) => piece.logs)
  const more = pieces.at(-1)?.extra ?? (yield* ahead.unread)
  const heightAt = heightReader(node)
  const end = yield* heightAt(more[0]!, to)
  // A node that lacks the last block silently returns only part of the range.
  if (end === null) return yield* lacks(node, to)
  // This header may be the first to show that the chain executes its blocks later.
  if (end.isExecutedLater && ahead.assumesExecuted) return yield* logsOfRange(node, from, to, filters, null)
  const begin = from === to ? end : yield* heightAt(more[1]!, from)
  if (begin === null) return yield* lacks(node, from)
  const first = logs[0]
  const last = logs.at(-1)
  if (first?.block === from) yield* checkHash(node, first, begin)
  if (last?.block === to) yield* checkHash(node, last, end)
  for (const piece of pieces)
    yield* checkNotPruned(node, {
      from: piece.from,
      to: piece.to,
      filters,
      first: piece.logs[0],
      headers: [begin, end].filter(({ number }) => number >= piece.from && number <= piece.to),
      check: piece.extra[piece.to === to ? ends.length : 1],
    })
  const blocks: Array<BlockOfLog> = [...logsToVerify(logs), ...pieces.flatMap(({ lasts }) => lasts)]
  for (const piece of pieces.slice(0, -1)) {
    const header = (yield* heightAt(piece.extra[0]!, piece.to)) ?? (yield* lacks(node, piece.to))
    blocks.push({ block: piece.to, blockHash: header.hash })
  }
  const timestamps = yield* verifyBlocks(node, blocks, end, [begin, end])
  return { logs: yield* renumber(node, logs), timestamps, begin, end }
})
