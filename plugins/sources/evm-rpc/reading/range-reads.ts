import { Effect } from "effect"
import type { Anchor } from "../../../../core/plugin/index.ts"
import type { Routing } from "../routing/routing.ts"
import type { Answer, Call } from "../rpc/client.ts"
import { RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import type { Log } from "../wire/logs.ts"
import { blockByNumber, blockNumbers, chainChanged, changed, lacks } from "./block-reads.ts"
import { type Block, blocksInRange } from "./blocks.ts"
import { heightReader } from "./gaps.ts"
import { askForRange, logsOfRange, type RangeOfLogs } from "./logs/log-reads.ts"

/** Reads the answers for consecutive heights, and checks that each links to the one before. */
export const readLinkedHeaders = Effect.fnUntraced(function* (
  node: RpcNode,
  answers: ReadonlyArray<Answer>,
  from: number,
): Effect.fn.Return<ReadonlyArray<Header>, RpcFailure> {
  const heightAt = heightReader(node)
  const found: Array<Header> = []
  for (const [i, answer] of answers.entries()) {
    const next = yield* heightAt(answer, from + i)
    if (next === null) return yield* lacks(node, from + i)
    if (i > 0 && found[i - 1]!.hash !== next.parentHash)
      return yield* changed(node, `block ${next.number} does not follow block ${next.number - 1}`)
    found.push(next)
  }
  return found
})

/** The calls for the headers `from` to `to`. */
export const callsForHeaders = (from: number, to: number): ReadonlyArray<Call> =>
  blockNumbers(from, to).map(blockByNumber)

/** The headers `from` to `to`, skipped heights included, each linked to the one before. */
export const headersInRange = (
  node: RpcNode,
  from: number,
  to: number,
): Effect.Effect<ReadonlyArray<Header>, RpcFailure> =>
  Effect.flatMap(node.client.batch(callsForHeaders(from, to)), (answers) => readLinkedHeaders(node, answers, from))

/** The blocks `from` to `to`, both included. */
export interface Range {
  readonly from: number
  readonly to: number
}

/** What the interests need of a range, all from one node. */
export interface RangeContents extends RangeOfLogs {
  /** The linked blocks of the range; empty if only logs are needed. */
  readonly blocks: ReadonlyArray<Block>
  readonly by: RpcNode
}

/**
 * Whether a range needs the read of logs. That also fetches the range's last header, so it can be skipped only if no
 * logs are wanted and blocks are read.
 */
const needsLogs = ({ logs, need }: Routing): boolean => logs.filters.length > 0 || need === "nothing"

const NO_LOGS: ReadonlyArray<Log> = []

const readBlocks = (
  node: RpcNode,
  { from, to }: Range,
  routing: Routing,
): Effect.Effect<ReadonlyArray<Block>, RpcFailure> => {
  if (routing.need === "nothing") return Effect.succeed([])
  if (routing.need === "transactions") return blocksInRange(node, from, to, routing.transactions)
  return Effect.map(headersInRange(node, from, to), (headers) =>
    headers.map((header) => ({ header, transactions: [], candidates: [] })),
  )
}

const contentsOf = Effect.fnUntraced(function* (
  by: RpcNode,
  blocks: ReadonlyArray<Block>,
  read: RangeOfLogs | null,
): Effect.fn.Return<RangeContents, RpcFailure> {
  const { logs, timestamps, end } = read ?? {
    logs: NO_LOGS,
    timestamps: new Map<number, number>(),
    end: blocks.at(-1)!.header,
  }
  yield* checkSameFork(blocks, logs, end)
  return { logs, timestamps, begin: blocks[0]?.header ?? read!.begin, end, blocks, by }
})

/** Reads a range from one node. Fails if the node lacks part of it. */
export const readRange = Effect.fnUntraced(function* (
  node: RpcNode,
  range: Range,
  routing: Routing,
): Effect.fn.Return<RangeContents, RpcFailure> {
  const [read, blocks] = yield* Effect.all(
    [
      needsLogs(routing) ? logsOfRange(node, range.from, range.to, routing.logs.filters, null) : Effect.succeed(null),
      readBlocks(node, range, routing),
    ],
    { concurrency: 2 },
  )
  return yield* contentsOf(node, blocks, read)
})

/**
 * Requests a range from one node. A long answer stays unparsed until the returned effect runs, so that the parsed logs
 * are short-lived and the garbage collector need not copy them.
 *
 * @param isLong called once the answer has arrived
 */
export const readRangeAhead = Effect.fnUntraced(function* (
  node: RpcNode,
  range: Range,
  routing: Routing,
  isLong: () => boolean,
): Effect.fn.Return<Effect.Effect<RangeContents, RpcFailure>, RpcFailure> {
  const { from, to } = range
  const { filters } = routing.logs
  const readLogs = Effect.gen(function* () {
    if (!needsLogs(routing)) return Effect.succeed(null)
    const asked = yield* askForRange(node, from, to, filters)
    const read = logsOfRange(node, from, to, filters, asked)
    return isLong() ? read : Effect.succeed(yield* read)
  })
  const [logs, blocks] = yield* Effect.all([readLogs, readBlocks(node, range, routing)], { concurrency: 2 })
  return Effect.flatMap(logs, (read) => contentsOf(node, blocks, read))
})

/** Fails unless a range's blocks and logs are on the same fork. They may come from different machines at one URL. */
export const checkSameFork = Effect.fnUntraced(function* (
  blocks: ReadonlyArray<Block>,
  logs: ReadonlyArray<Log>,
  end: Header,
): Effect.fn.Return<void, RpcFailure> {
  if (blocks.length === 0) return
  const hashes = new Map(blocks.map(({ header }) => [header.number, header.hash]))
  const other = [{ block: end.number, blockHash: end.hash }, ...logs].find(
    ({ block, blockHash }) => hashes.get(block) !== blockHash,
  )
  if (other !== undefined)
    return yield* chainChanged(`the logs of block ${other.block} belong to another block of that number`)
})

/** Fails if the next block is not a child of the last block that was read. */
export const checkLink = (last: Anchor | undefined, parentHash: string): Effect.Effect<void, RpcFailure> =>
  last === undefined || last.hash === parentHash
    ? Effect.void
    : Effect.fail(
        new RpcFailure({
          kind: "missing",
          reason: `the chain replaced block ${last.primary} by another one while it was read; read the range again`,
        }),
      )
