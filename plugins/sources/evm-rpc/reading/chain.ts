import { type Deferred, Effect, Semaphore } from "effect"
import { type Answers, noAnswers, type SourceRefused, type UsePeer } from "../../../../core/plugin/index.ts"
import type { Config } from "../config.ts"
import type { LogRouting, WantedLogs } from "../routing/log-routing.ts"
import { type Routing, trustsLogs } from "../routing/routing.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import { type Nodes, noteHead, type RpcNode } from "../rpc/nodes.ts"
import type { StateAnswers } from "../selectors/reads/request.ts"
import type { Header } from "../wire/header.ts"
import { blockByNumber, latestHeader } from "./block-reads.ts"
import { BlockWindow, MAX_WIDTH } from "./block-window.ts"
import { type Block, blocksOfHeaders } from "./blocks.ts"
import type { Draft } from "./details/draft.ts"
import { makeRetrying, type Retrying } from "./details/retries.ts"
import { Tokens } from "./details/tokens.ts"
import { type FunctionHost, FunctionRunner } from "./functions/runner.ts"
import { isBlock, readHeights } from "./gaps.ts"
import { type Expected, type Head, readHead } from "./head-read.ts"
import { type AnsweredLogs, type BlockLogs, logsOfHeaders } from "./logs/near-head.ts"
import { logsOfRange, type RangeOfLogs } from "./logs/log-reads.ts"
import { headersInRange, type Range, type RangeContents, readRange } from "./range-reads.ts"
import { type Receipts, receiptsOf, type TransactionsOfBlock } from "./receipts.ts"
import { Peers } from "./state/peers.ts"
import { ReadCheck } from "./state/read-check.ts"
import { Tracer } from "./traces/tracer.ts"
import { Unserved } from "./unserved.ts"

export type Reading<A> = Effect.Effect<A, RpcFailure | SourceRefused>

/** Reads blocks and logs from whichever node serves them. Every answer is checked. */
export interface Chain {
  readonly chainId: number
  /** What was read earlier and stored, because nodes drop it. */
  readonly answers: Answers
  /** Stores the values of functions in a recheck, whose `answers` store nothing. */
  readonly keep?: Answers["put"] | undefined
  readonly nodes: Nodes
  readonly peers: Peers
  readonly functions: FunctionRunner
  /** The values of functions that are being computed, by block hash and key. Each ends with the failures of its read. */
  readonly computing: Map<string, Deferred.Deferred<StateAnswers["unread"]>>
  /** Reports the reads that have no value. It is told all answers, but reports only in a run. */
  readonly readCheck: ReadCheck
  readonly retrying: Retrying
  /** Takes an event out of its batch, if its details are to be fetched later. */
  readonly defers: (draft: Draft) => boolean
  /** A lock that is held while answers are added to a stored row. */
  readonly storing: Semaphore.Semaphore
  readonly tokens: Tokens
  readonly tracer: Tracer
  readonly unserved: Unserved
  readonly window: BlockWindow
  /** What work beside the network's own requests may use: `most`, or a quarter of `requests_per_second` if that is less. */
  readonly spareRate: (most: number) => number
  /** `spareRate` as a number of calls, which is at least one. */
  readonly spareCalls: (most: number) => number
  /** The newest block and those of `tags`, and in the same request what is `expected` to be read next. */
  readonly tagged: (tags: ReadonlyArray<string>, expected?: Expected) => Reading<Head>
  /** The newest block of one node, and its blocks of these numbers; null for those that it lacks. */
  readonly headersOn: (
    node: RpcNode,
    numbers: ReadonlyArray<number>,
  ) => Effect.Effect<{ readonly latest: Header; readonly headers: ReadonlyArray<Header | null> }, RpcFailure>
  /** The blocks `from` to `to`, each the parent of the next. Fails if a node does not have them all. */
  readonly headers: (from: number, to: number) => Reading<ReadonlyArray<Header>>
  /** The logs of exactly these blocks, read again where some may be missing. `known` logs replace the first request. */
  readonly logsOf: (
    headers: ReadonlyArray<Header>,
    routing: WantedLogs,
    known: AnsweredLogs | null,
  ) => Reading<BlockLogs>
  /**
   * What `routing` needs of a range that no reorg is expected to reach, from one node.
   *
   * @param avoid asked last
   */
  readonly range: (range: Range, routing: Routing, avoid: RpcNode | null) => Reading<RangeContents>
  /**
   * Reads only the logs of a range that no reorg is expected to reach. Prefers `by`, and returns the node that
   * answered.
   */
  readonly logsBetween: (
    range: Range,
    routing: LogRouting,
    by: RpcNode,
  ) => Reading<RangeOfLogs & { readonly by: RpcNode }>
  /** The headers or transactions that `routing` needs of exactly these blocks; empty if it needs neither. */
  readonly blocksOf: (headers: ReadonlyArray<Header>, routing: Routing) => Reading<ReadonlyArray<Block>>
  /** The receipts of transactions of these blocks. */
  readonly receiptsOf: (blocks: ReadonlyArray<TransactionsOfBlock>) => Reading<Receipts>
}

const REQUESTS_PER_FUNCTION = 8

const headersOn: Chain["headersOn"] = Effect.fnUntraced(function* (node, numbers) {
  const answers = yield* node.client.batch(["latest", ...numbers].map(blockByNumber))
  const latest = yield* latestHeader(node, answers[0]!)
  yield* noteHead(node, latest.number)
  return { latest, headers: yield* readHeights(node, answers.slice(1), numbers, latest) }
})

export const makeChain = (
  nodes: Nodes,
  usePeer: UsePeer,
  host: FunctionHost,
  { chain_id: chainId, requests_per_second: perSecond = Number.POSITIVE_INFINITY, trust_logs = false }: Config,
): Chain => {
  const peers = new Peers(usePeer)
  const spareRate = (most: number) => Math.min(most, perSecond / 4)
  const spareCalls = (most: number) => Math.max(1, Math.floor(spareRate(most)))
  return {
    chainId,
    answers: noAnswers,
    nodes,
    peers,
    functions: new FunctionRunner(nodes, host, spareCalls(REQUESTS_PER_FUNCTION)),
    computing: new Map(),
    readCheck: new ReadCheck(nodes, peers),
    retrying: makeRetrying(nodes),
    defers: () => false,
    storing: Semaphore.makeUnsafe(1),
    tokens: new Tokens(nodes, chainId),
    tracer: new Tracer(nodes),
    unserved: new Unserved(nodes),
    window: new BlockWindow(nodes, spareCalls(MAX_WIDTH)),
    spareRate,
    spareCalls,
    tagged: (tags, expected) => readHead(nodes, tags, expected),
    headersOn,
    headers: (from, to) => nodes.use((node) => headersInRange(node, from, to), { from }),
    logsOf: (headers, routing, known) =>
      headers.some(isBlock)
        ? logsOfHeaders(nodes, headers.filter(isBlock), routing, known, trustsLogs({ trust_logs }, routing))
        : Effect.succeed({ logs: [], by: null }),
    range: ({ from, to }, routing, avoid) =>
      nodes.use((node) => readRange(node, { from, to }, routing), {
        from,
        ...(avoid === null ? {} : { avoid: new Set([avoid]) }),
      }),
    logsBetween: ({ from, to }, { filters }, by) =>
      nodes.use((node) => Effect.map(logsOfRange(node, from, to, filters, null), (read) => ({ ...read, by: node })), {
        from,
        avoid: new Set(nodes.list.filter((node) => node !== by)),
      }),
    blocksOf: (headers, routing) => {
      if (routing.need === "nothing") return Effect.succeed([])
      if (routing.need === "headers")
        return Effect.succeed(headers.map((header) => ({ header, transactions: [], candidates: [] })))
      return nodes.use((node) => blocksOfHeaders(node, headers.filter(isBlock), routing.transactions), {
        from: headers[0]!.number,
      })
    },
    receiptsOf: (blocks) => nodes.use((node) => receiptsOf(node, blocks), { from: blocks[0]!.header.number }),
  }
}
