import { Effect } from "effect"
import type { SourceRefused } from "../../../../core/plugin/error.ts"
import type { LogRouting } from "../routing/log-routing.ts"
import type { Routing } from "../routing/routing.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import { noteHead, type Provider, type Providers } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import { blockByNumber, latestHeader } from "./block-reads.ts"
import { type Block, blocksOfHeaders } from "./blocks.ts"
import { headersInRange, heightReader, isBlock } from "./gaps.ts"
import { type Expected, type Head, readHead } from "./head-read.ts"
import { type AnsweredLogs, type BlockLogs, logsOfHeaders } from "./logs/near-head.ts"
import { logsOfRange, type RangeOfLogs } from "./logs/reads.ts"
import { type Range, type RangeContents, readRange } from "./range-reads.ts"
import { type Receipts, receiptsOf, type TransactionsOfBlock } from "./receipts.ts"

type Reading<A> = Effect.Effect<A, RpcFailure | SourceRefused>

/** Reads blocks and logs from whichever provider serves them. Every answer is checked. */
export interface Chain {
  /** The newest block and those of `tags`, and in the same request what is `expected` to be read next. */
  readonly tagged: (tags: ReadonlyArray<string>, expected?: Expected) => Reading<Head>
  /** The newest block of one provider, and its blocks of these numbers; null for those that it lacks. */
  readonly headersOn: (
    provider: Provider,
    numbers: ReadonlyArray<number>,
  ) => Effect.Effect<{ readonly latest: Header; readonly headers: ReadonlyArray<Header | null> }, RpcFailure>
  /** The blocks `from` to `to`, each the parent of the next. Fails if a provider does not have them all. */
  readonly headers: (from: number, to: number) => Reading<ReadonlyArray<Header>>
  /** The logs of exactly these blocks, with doubts about missing ones cleared up. What is `known` is not asked for. */
  readonly logsOf: (
    headers: ReadonlyArray<Header>,
    routing: LogRouting,
    known: AnsweredLogs | null,
  ) => Reading<BlockLogs>
  /**
   * What `routing` needs of a range that no reorganisation is expected to reach, from one provider.
   *
   * @param avoid asked last
   */
  readonly range: (range: Range, routing: Routing, avoid: Provider | null) => Reading<RangeContents>
  /** The logs of a range like that of `range`, from `by` if it answers, and who did. */
  readonly logsBetween: (
    range: Range,
    routing: LogRouting,
    by: Provider,
  ) => Reading<RangeOfLogs & { readonly by: Provider }>
  /** What `routing` needs of exactly these blocks beside their logs; none if it needs nothing. */
  readonly blocksOf: (headers: ReadonlyArray<Header>, routing: Routing) => Reading<ReadonlyArray<Block>>
  /** The receipts of transactions of these blocks. */
  readonly receiptsOf: (blocks: ReadonlyArray<TransactionsOfBlock>) => Reading<Receipts>
}

/** Makes the reader of a chain. */
export const makeChain = (providers: Providers): Chain => {
  const tagged: Chain["tagged"] = (tags, expected) => readHead(providers, tags, expected)

  const headersOn: Chain["headersOn"] = Effect.fnUntraced(function* (provider, numbers) {
    const answers = yield* provider.client.batch(["latest", ...numbers].map(blockByNumber))
    const latest = yield* latestHeader(provider, answers[0]!)
    yield* noteHead(provider, latest.number)
    const heightAt = heightReader(provider, latest)
    const headers = yield* Effect.forEach(numbers, (number, i) =>
      heightAt(answers[i + 1]!, number).pipe(
        Effect.catchIf(
          ({ kind }) => kind === "missing",
          () => Effect.succeed(null),
        ),
      ),
    )
    return { latest, headers }
  })

  const headers: Chain["headers"] = (from, to) =>
    providers.use((provider) => headersInRange(provider, from, to), { from })

  const logsOf: Chain["logsOf"] = (headers, routing, known) =>
    headers.some(isBlock)
      ? logsOfHeaders(providers, headers.filter(isBlock), routing, known)
      : Effect.succeed({ logs: [], by: null })

  const range: Chain["range"] = ({ from, to }, routing, avoid) =>
    providers.use((provider) => readRange(provider, { from, to }, routing), {
      from,
      ...(avoid === null ? {} : { avoid: new Set([avoid]) }),
    })

  const logsBetween: Chain["logsBetween"] = ({ from, to }, { filters }, by) =>
    providers.use(
      (provider) => Effect.map(logsOfRange(provider, from, to, filters, null), (read) => ({ ...read, by: provider })),
      { from, avoid: new Set(providers.list.filter((provider) => provider !== by)) },
    )

  const blocksOf: Chain["blocksOf"] = (headers, routing) => {
    if (routing.need === "nothing") return Effect.succeed([])
    if (routing.need === "headers")
      return Effect.succeed(headers.map((header) => ({ header, transactions: [], candidates: [] })))
    return providers.use((provider) => blocksOfHeaders(provider, headers.filter(isBlock), routing.transactions), {
      from: headers[0]!.number,
    })
  }

  const receipts: Chain["receiptsOf"] = (blocks) =>
    providers.use((provider) => receiptsOf(provider, blocks), { from: blocks[0]!.header.number })

  return { tagged, headersOn, headers, logsOf, range, logsBetween, blocksOf, receiptsOf: receipts }
}
