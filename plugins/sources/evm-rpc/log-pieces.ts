import { Effect, Result } from "effect"
import { getLogs, readAnswers } from "./log-calls.ts"
import type { LogFilter } from "./log-filter.ts"
import type { Log } from "./logs.ts"
import type { Answer, Call, Unread } from "./rpc/client.ts"
import type { RpcFailure } from "./rpc/errors.ts"
import type { Provider } from "./rpc/providers.ts"
import { adaptRange, shrinkRange } from "./rpc/range.ts"
import { toQuantity } from "./wire.ts"

/** A piece of a range that was asked for. */
export interface Asked {
  readonly provider: Provider
  /** The last block of the piece. */
  readonly end: number
  readonly unread: Unread
}

/** Asks for as much of a range as the provider wants; the calls `last` go along with the last piece. */
export const askForPiece = (
  provider: Provider,
  from: number,
  to: number,
  filters: ReadonlyArray<LogFilter>,
  last: ReadonlyArray<Call>,
): Effect.Effect<Asked> => {
  const end = Math.min(to, from + provider.range.blocks - 1)
  const where = { fromBlock: toQuantity(from), toBlock: toQuantity(end) }
  const logs = filters.map((filter) => getLogs(filter, where))
  const unread = provider.client.ask(end === to ? [...logs, ...last] : logs)
  return Effect.map(unread, (unread) => ({ provider, end, unread }))
}

/**
 * The logs of a range, asked for in as many pieces as the provider wants. The calls `last` go along with the last
 * piece; their answers come back as `more`.
 *
 * @param asked the first piece, if it was asked for already
 */
export const logsInPieces = Effect.fnUntraced(function* (
  provider: Provider,
  from: number,
  to: number,
  filters: ReadonlyArray<LogFilter>,
  last: ReadonlyArray<Call>,
  asked: Asked | null,
): Effect.fn.Return<{ readonly logs: ReadonlyArray<Log>; readonly more: ReadonlyArray<Answer> }, RpcFailure> {
  const pieces: Array<ReadonlyArray<Log>> = []
  let more: ReadonlyArray<Answer> = []
  let ahead = asked
  for (let at = from; at <= to;) {
    const { end, unread } = ahead ?? (yield* askForPiece(provider, at, to, filters, last))
    ahead = null
    const blocks = end - at + 1
    const answers = yield* unread
    const failed = answers.slice(0, filters.length).find(Result.isFailure)
    if (failed !== undefined) {
      const { failure } = failed
      const tooMuch = failure.kind === "range" || failure.kind === "too-many"
      if (!tooMuch || blocks === 1) return yield* failure
      provider.range = shrinkRange(provider.range, at, blocks, failure)
      continue
    }
    const logs = yield* readAnswers(provider, answers.slice(0, filters.length), at, end)
    provider.range = adaptRange(provider.range, blocks, logs.length)
    pieces.push(logs)
    more = answers.slice(filters.length)
    at = end + 1
  }
  return { logs: pieces.length === 1 ? pieces[0]! : pieces.flat(), more }
})
