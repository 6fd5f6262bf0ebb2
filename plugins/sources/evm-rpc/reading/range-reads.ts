import { Effect } from "effect"
import type { Anchor } from "../../../../core/plugin/source.ts"
import type { Routing } from "../routing/routing.ts"
import { RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import type { Log } from "../wire/logs.ts"
import { chainChanged } from "./block-reads.ts"
import { type Block, blocksInRange } from "./blocks.ts"
import { headersInRange } from "./gaps.ts"
import { askForRange, logsOfRange, type RangeOfLogs } from "./logs/reads.ts"

/** The blocks `from` to `to`, both included. */
export interface Range {
  readonly from: number
  readonly to: number
}

/** What the interests need of a range, all from one provider. */
export interface RangeContents extends RangeOfLogs {
  /** What is needed of its blocks beside their logs, each the parent of the next; none if nothing is. */
  readonly blocks: ReadonlyArray<Block>
  readonly by: RpcNode
}

/** The last block of a range comes with its logs; where all its blocks are read, nobody asks for logs that nobody wants. */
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
  const { logs, timestamps, end, parentHash } = read ?? {
    logs: NO_LOGS,
    timestamps: new Map<number, number>(),
    end: blocks.at(-1)!.header,
    parentHash: blocks[0]!.header.parentHash,
  }
  yield* checkSameFork(blocks, logs, end)
  return { logs, timestamps, end, parentHash, blocks, by }
})

/** Reads a range of one provider. Fails if the provider does not have it whole. */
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
 * Asks one provider for a range. A long answer with logs stays bytes until the effect that comes back is run: what is
 * parsed then is dropped again before the garbage collector copies it.
 *
 * @param isLong whether what came is long, asked when it is there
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

/** Blocks and logs may come from different machines of a provider: they must be of one chain. */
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

/** Fails if what is read next does not go on from the last block that was read. */
export const checkLink = (last: Anchor | undefined, parentHash: string): Effect.Effect<void, RpcFailure> =>
  last === undefined || last.hash === parentHash
    ? Effect.void
    : Effect.fail(
        new RpcFailure({
          kind: "missing",
          reason: `the chain replaced block ${last.primary} by another one while it was read; read the range again`,
        }),
      )
