/*
 * Reads blocks near the head for `trust_logs`, without the headers between their ends.
 *
 * The last block is known before the logs are asked for, so a reorg in between orphans it, and either that request or
 * the next poll shows this. The first block comes in one request with the last, as one URL may lead to machines on two forks.
 *
 * A gateway may serve logs from a replica that lags, and that answers `[]` for the blocks it lacks. A header does not reveal
 * this, but any log shows that the replica has its block. So the newest blocks are read first, without a filter, and the range
 * ends with the last log of that answer. The blocks after it are read with their headers.
 */
import { Effect, Result } from "effect"
import { type Call, inReadSpan, unbounded } from "../../../shared/json-rpc/index.ts"
import type { Config } from "../config.ts"
import { passes } from "../routing/log-filter.ts"
import type { LogRouting } from "../routing/log-routing.ts"
import { type Routing, trustsLogs } from "../routing/routing.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import { numberedByBlock } from "../wire/logs.ts"
import { blockByNumber, lacks } from "./block-reads.ts"
import type { Chain, Reading } from "./chain.ts"
import { heightReader } from "./gaps.ts"
import { refusalOf } from "./logs/get-logs.ts"
import { logsNearHead } from "./logs/head-ranges.ts"
import { logsOfRange } from "./logs/log-reads.ts"
import { NEWEST_BLOCKS } from "./logs/near-head.ts"
import { renumber } from "./logs/numbering.ts"
import { isRefusal, NO_FILTER } from "./logs/whole-blocks.ts"
import { logsToVerify, verifyBlocks } from "./logs/same-fork.ts"
import { headersInRange, type Range } from "./range-reads.ts"
import type { ReadRange } from "./ranges-ahead.ts"

/** The fewest blocks that are read as a trusted range. Fewer need no more headers with all checks than without. */
const TRUSTED_FROM = 3

/** Whether so many blocks are read without the headers between their ends. */
export const isTrusted = (config: Config, routing: Routing, blocks: number): boolean =>
  trustsLogs(config, routing) && routing.need === "nothing" && blocks >= TRUSTED_FROM

/** Reads the logs of all contracts in the blocks `from` to `to`. Returns null if the node insists on a filter. */
const readUnfiltered = Effect.fnUntraced(function* (by: RpcNode, from: number, to: number, extra: ReadonlyArray<Call>) {
  if (by.logs.needsFilter(from) || refusalOf(by, NO_FILTER) !== undefined) return null
  const read = yield* Effect.result(logsNearHead(by, from, to, null, [NO_FILTER], extra))
  if (Result.isFailure(read)) return isRefusal(read.failure) ? null : yield* read.failure
  const blocks = Map.groupBy(read.success.logs, ({ block }) => block)
  return { ...read.success, logs: [...blocks.values()].flatMap(numberedByBlock) }
})

const readOn = Effect.fnUntraced(function* (by: RpcNode, { from, to }: Range, latest: Header, { filters }: LogRouting) {
  if (filters.length === 0) return { ...(yield* logsOfRange(by, from, to, filters, null)), blocks: [], by }
  const headerOf = (number: number) => Effect.map(headersInRange(by, number, number), ([header]) => header!)
  const last = to === latest.number ? latest : yield* headerOf(to)
  const newestFrom = Math.max(from, to - NEWEST_BLOCKS + 1)
  const firstHeader = [blockByNumber(from)]
  const newest = yield* readUnfiltered(by, newestFrom, to, newestFrom === from ? firstHeader : [])
  // The header does not rule out logs and the node has shown none, so it may lack older ones too.
  if (newest?.logs.length === 0 && (last.bloom !== null || last.isExecutedLater)) return null
  const shownTo = newest?.logs.at(-1)?.block ?? newestFrom - 1
  if (shownTo - from + 1 < TRUSTED_FROM) return null
  const end = shownTo === to ? last : yield* headerOf(shownTo)
  const older = yield* logsNearHead(by, from, newestFrom - 1, end, filters, firstHeader)
  const begin = (yield* heightReader(by)(older.extra[0] ?? newest!.extra[0]!, from)) ?? (yield* lacks(by, from))
  const wanted = newest?.logs.filter((log) => filters.some((filter) => passes(filter, log))) ?? []
  const toVerify = [...logsToVerify([...older.logs, ...wanted]), ...older.lasts, ...(newest?.logs.slice(-1) ?? [])]
  const timestamps = yield* verifyBlocks(by, toVerify, end, [begin, end])
  return { logs: [...(yield* renumber(by, older.logs)), ...wanted], timestamps, begin, end, blocks: [], by }
})

/**
 * Reads the first part of a range: up to the last block whose logs the node is known to have. Returns null if that part is too
 * short to save a header.
 */
export const readTrustedRange = (
  chain: Chain,
  range: Range,
  latest: Header,
  routing: Routing,
): Reading<ReadRange | null> =>
  inReadSpan(range, unbounded(), (span) =>
    Effect.map(
      chain.nodes.use((by) => readOn(by, range, latest, routing.logs), { from: range.from }),
      (contents) => contents && { routing, contents, span },
    ),
  )
