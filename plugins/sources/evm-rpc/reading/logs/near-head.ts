import { Effect, Result } from "effect"
import type { SourceRefused } from "../../../../../core/plugin/index.ts"
import { type LogFilter, passes } from "../../routing/log-filter.ts"
import type { WantedLogs } from "../../routing/log-routing.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { joinLogs } from "../../wire/log-identity.ts"
import { joinAnswers, type Log, numberedByBlock } from "../../wire/logs.ts"
import { possiblyLacksLogs, probablyLacksLogs } from "./bloom-check.ts"
import { notExecuted } from "./executed.ts"
import { refusalOf } from "./get-logs.ts"
import { logsNearHead } from "./head-ranges.ts"
import { renumber } from "./numbering.ts"
import { failPruned, looksPruned } from "./pruning-boundary.ts"
import { hasTransactions } from "./pruning-evidence.ts"
import { logsOfBlocks } from "./log-reads.ts"
import { refusesAny } from "./refused.ts"
import { checkHash } from "./same-fork.ts"
import { isRefusal, logsInReceipts, NO_FILTER, type ReceiptLogs, sampleReceipts } from "./whole-blocks.ts"

/*
 * Near the head `[]` may mean "not yet". A header in the same request does not rule that out: it may come from another node
 * at the same URL, or before the logs. An unfiltered answer does, because any log in it shows that the node has them all.
 */

/** Logs of blocks. `by` is the node that answered first, or null if no logs are wanted. */
export interface BlockLogs {
  readonly logs: ReadonlyArray<Log>
  readonly by: RpcNode | null
  /** Set if a second answer, perhaps of another node, added to them. */
  readonly isJoined?: boolean
}

/** Logs of some blocks, and the node that returned them. */
export interface AnsweredLogs {
  readonly logs: ReadonlyArray<Log>
  readonly by: RpcNode
}

const UNFILTERED = [NO_FILTER]

/** How often a block that may lack logs is read again. */
const RETRIES = 2

/** The waits for announced logs, in ms, where no receipts show whether they exist. */
const WAITS = { long: [50, 100, 200, 400, 800, 1600], short: [50, 150, 300] } as const

/** Logs that are missing this far below a node's head are not late but pruned. */
const LATE_BLOCKS = 16

/** How many blocks at the end of a range are checked for logs that are late. So many fit into one call on most plans. */
export const NEWEST_BLOCKS = 10

/** The logs that a single filter wants. A bloom is then the only evidence that some are missing. */
export const wantedBy = (filter: LogFilter): WantedLogs => ({
  filters: [filter],
  expectedValues: 0,
  misses: () => false,
})

/** The filters with which to ask this node for new blocks. */
export const filtersAtHead = (node: RpcNode, { filters }: WantedLogs): ReadonlyArray<LogFilter> => {
  const asked = filters.length > 0 && node.logs.readsWhole(node.head + 1) ? UNFILTERED : filters
  // Receipts take a request of their own anyway, and fail for a block that has not come yet.
  return refusesAny(node, asked) ? [] : asked
}

const byBlock = (logs: ReadonlyArray<Log>) => Map.groupBy(logs, ({ block }) => block)

const wanted = (logs: ReadonlyArray<Log>, { filters }: WantedLogs): ReadonlyArray<Log> =>
  logs.filter((log) => filters.some((filter) => passes(filter, log)))

const readFiltered = (node: RpcNode, blocks: ReadonlyArray<Header>, { filters }: WantedLogs, isTrusted = false) =>
  Effect.flatMap(logsOfBlocks(node, blocks, filters, isTrusted), (logs) => renumber(node, logs))

/** All logs of the blocks; only the wanted ones if the node insists on a filter. */
const readWhole = Effect.fnUntraced(function* (
  node: RpcNode,
  blocks: ReadonlyArray<Header>,
  routing: WantedLogs,
  isTrusted = false,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  const last = blocks.at(-1)!.number
  if (node.logs.needsFilter(blocks[0]!.number)) {
    node.logs.filterUpTo(last)
    return yield* readFiltered(node, blocks, routing)
  }
  const whole = yield* Effect.result(logsOfBlocks(node, blocks, UNFILTERED, isTrusted))
  if (Result.isSuccess(whole)) {
    if (whole.success.length > 0) node.logs.servedUnfiltered()
    return [...byBlock(whole.success).values()].flatMap(numberedByBlock)
  }
  if (!isRefusal(whole.failure)) return yield* whole.failure
  const logs = yield* readFiltered(node, blocks, routing)
  node.logs.refusedUnfiltered(last)
  return logs
})

/** The blocks for which neither the header nor the answer rules out that logs are missing. */
const unprovenBlocks = (blocks: ReadonlyArray<Header>, { logs, by }: AnsweredLogs, routing: WantedLogs) => {
  const answered = byBlock(logs)
  return blocks.filter((block) => {
    const own = answered.get(block.number) ?? []
    return probablyLacksLogs(block, own, routing) || possiblyLacksLogs(block, own, routing, by.logs)
  })
}

/**
 * Reads the logs of new blocks for the first time, whole or with filters. One filter costs no more calls than none, so
 * it is used for blocks whose blooms rule out the wanted logs.
 */
const readFirst = (by: RpcNode, blocks: ReadonlyArray<Header>, routing: WantedLogs, isTrusted: boolean) => {
  // Receipts hold all logs anyway.
  const isWhole =
    routing.filters.some((filter) => refusalOf(by, filter)?.hasReceipts) ||
    (by.logs.readsWhole(blocks[0]!.number) &&
      (routing.filters.length > 1 || unprovenBlocks(blocks, { logs: [], by }, routing).length > 0))
  return Effect.map((isWhole ? readWhole : readFiltered)(by, blocks, routing, isTrusted), (logs) => ({ logs, by }))
}

/** Widens a filter so that the log passes it. */
const including = ({ address, topics }: LogFilter, log: Log): LogFilter => ({
  address: address && [...new Set([...address, log.address])],
  topics: topics.slice(0, log.topics.length).map((list, i) => list && [...new Set([...list, log.topics[i]!])]),
})

/**
 * Reads a block's logs from a node that serves no whole block. Each call also asks for a log known from a receipt, so
 * `[]` means "not yet".
 */
const readWithKnownLog = Effect.fnUntraced(function* (
  node: RpcNode,
  block: Header,
  { filters }: WantedLogs,
): Effect.fn.Return<ReceiptLogs, RpcFailure> {
  const sample = yield* sampleReceipts(node, block)
  if (typeof sample === "string" || sample.length === 0) return sample
  const lists = yield* Effect.forEach(filters, (filter) => logsOfBlocks(node, [block], [including(filter, sample[0]!)]))
  if (lists.some((logs) => logs.length === 0)) return "none"
  return yield* renumber(node, yield* node.client.read(() => joinAnswers(lists)))
})

/**
 * The logs of a block that the node may not have executed yet, after an empty answer. Receipts show that it has. At a node
 * that serves none, its head must show that.
 */
const readExecuted = Effect.fnUntraced(function* (
  node: RpcNode,
  block: Header,
  routing: WantedLogs,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  let logs = yield* logsInReceipts(node, block)
  if (logs === "unusable") logs = yield* readWithKnownLog(node, block, routing)
  if (typeof logs !== "string") return logs
  if (logs === "unusable") {
    const { logs: found } = yield* logsNearHead(node, block.number, block.number, block, routing.filters)
    for (const log of found) yield* checkHash(node, log, block)
    return yield* renumber(node, found)
  }
  const isPruned = block.number < node.head - LATE_BLOCKS && (yield* looksPruned(node, block))
  return yield* isPruned ? failPruned(node, block.number) : notExecuted(node, block.number)
})

/** The logs of a block for which even the unfiltered answer was empty. Fails if the node lacks them. */
const explainEmpty = Effect.fnUntraced(function* (
  node: RpcNode,
  block: Header,
  routing: WantedLogs,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  if (block.isExecutedLater) return yield* readExecuted(node, block, routing)
  const traits = node.logs
  const needsFilter = traits.needsFilter(block.number)
  let receipts = yield* logsInReceipts(node, block)
  if (receipts === "unusable" && needsFilter) receipts = yield* readWithKnownLog(node, block, routing)
  const isAnnounced = block.bloom !== null
  if (typeof receipts !== "string") {
    if (isAnnounced && receipts.length === 0) traits.learn("bloomWithoutLogs")
    return receipts
  }
  const isOld = block.number < node.head - LATE_BLOCKS
  // Without a bloom, missing receipts may also mean that no transaction ran, so the wait is limited.
  const lacksReceipts = receipts === "none" && hasTransactions(block)
  if (lacksReceipts && isAnnounced) {
    traits.learn("lateLogs")
    if (isOld) return yield* failPruned(node, block.number)
    return yield* node.client.failure(
      "missing",
      `the node has the header of block ${block.number} but not its logs; if this lasts, add another node to urls`,
    )
  }
  const hasNoTransactions = receipts === "none" && !probablyLacksLogs(block, [], routing)
  const expectsLogs = isAnnounced && !traits.hasFalseBlooms && !needsFilter && !hasNoTransactions
  const waits = isOld ? [] : expectsLogs || lacksReceipts ? WAITS.long : traits.wasLate ? WAITS.short : []
  for (const ms of waits) {
    yield* Effect.sleep(ms)
    const logs = yield* readWhole(node, [block], routing)
    if (logs.length > 0) return logs
  }
  if ((expectsLogs || lacksReceipts) && (yield* looksPruned(node, block))) return yield* failPruned(node, block.number)
  if (isAnnounced && hasNoTransactions) traits.learn("bloomWithoutLogs")
  return []
})

/** Reads suspect blocks again without a filter. Returns the wanted logs of all answers. */
const readAgain = Effect.fnUntraced(function* (
  nodes: Nodes,
  blocks: ReadonlyArray<Header>,
  first: AnsweredLogs,
  routing: WantedLogs,
) {
  let logs = wanted(first.logs, routing)
  const count = logs.length
  const asked = new Set([first.by])
  const empty = new Set(blocks)
  const lacksLogs = (block: Header) =>
    probablyLacksLogs(
      block,
      logs.filter((log) => log.block === block.number),
      routing,
    )
  for (let i = 0, open = blocks; i < RETRIES && open.length > 0; i++) {
    // For logs that are probably missing, another node is the better source.
    const avoid = i === 0 && !open.some(lacksLogs) ? new Set(nodes.list.filter((node) => node !== first.by)) : asked
    const again = yield* nodes.use((by) => Effect.map(readWhole(by, open, routing), (logs) => ({ logs, by })), {
      from: open[0]!.number,
      avoid,
    })
    asked.add(again.by)
    logs = joinLogs(logs, wanted(again.logs, routing))
    const answered = byBlock(again.logs)
    // A log in a filtered answer says nothing about the calls for the other filters.
    if (again.by.logs.needsFilter(open[0]!.number))
      for (const { number } of unprovenBlocks(open, again, routing)) answered.delete(number)
    for (const block of open)
      if (answered.has(block.number) && empty.delete(block) && i > 0) first.by.logs.learn("lateLogs")
    const hasOthers = asked.size < nodes.list.length
    open = open.filter((block) => (empty.has(block) ? hasOthers || lacksLogs(block) : hasOthers && lacksLogs(block)))
  }
  for (const block of empty) {
    const found = yield* nodes.use((node) => explainEmpty(node, block, routing), { from: block.number })
    if (found.length > 0 && !first.by.logs.needsFilter(block.number)) first.by.logs.learn("lateLogs")
    logs = joinLogs(logs, wanted(found, routing))
  }
  if (logs.length > count) first.by.logs.learn("lateLogs")
  return logs
})

/** The logs of exactly these blocks. `known` covers all of them, and is checked like any other answer. */
export const logsOfHeaders = Effect.fnUntraced(function* (
  nodes: Nodes,
  blocks: ReadonlyArray<Header>,
  routing: WantedLogs,
  known: AnsweredLogs | null,
  trustsLogs = false,
): Effect.fn.Return<BlockLogs, RpcFailure | SourceRefused> {
  if (routing.filters.length === 0) return { logs: [], by: null }
  const read = nodes.use((by) => readFirst(by, blocks, routing, trustsLogs), { from: blocks[0]!.number })
  const first: AnsweredLogs = yield* known === null
    ? read
    : renumber(known.by, known.logs).pipe(
        Effect.map((logs) => ({ logs, by: known.by })),
        Effect.catch(() => read),
      )
  const { by } = first
  if (blocks.some(({ bloom }) => bloom !== null)) by.logs.learn("bloom")
  const own = wanted(first.logs, routing)
  // Only an unfiltered answer, such as one that came with the poll, holds a log that passes no filter.
  if (own.length < first.logs.length) by.logs.servedUnfiltered()
  const unproven = unprovenBlocks(blocks, { logs: own, by }, routing)
  by.logs.learn(unproven.length > 0 ? "unprovenRead" : "provenRead")
  const suspects = unprovenBlocks(unproven, first, routing)
  if (suspects.length === 0) return { logs: own, by }
  const logs = yield* readAgain(nodes, suspects, first, routing)
  return { logs, by, isJoined: logs.length > own.length }
})
