/*
 * Decides what it means that a node has returned no log at all for a block near the head. The block may have none, or its
 * logs may be late or pruned. Only the first may be reported as "no logs".
 *
 * 1. Ask for the block's receipts. If they come, their logs are the answer.
 * 2. If they are missing although the block has transactions and its header's bloom announces logs, fail.
 * 3. Otherwise nothing proves either case. If logs are likely, wait for them for about 3 s, and then check whether the node
 *    has pruned them. If it has not, the block counts as empty.
 *
 * For example, a node's head is block 100, whose bloom announces logs, and the node serves no receipts. The block is read
 * again after 50 ms, after a further 100 ms, and so on. As soon as a read brings any log, that is the answer.
 */
import { Effect } from "effect"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { WantedLogs } from "../../routing/log-routing.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { joinAnswers, type Log } from "../../wire/logs.ts"
import { probablyLacksLogs } from "./bloom-check.ts"
import { notExecuted } from "./executed.ts"
import { logsNearHead } from "./head-ranges.ts"
import { logsOfBlocks } from "./log-reads.ts"
import { renumber } from "./numbering.ts"
import { failPruned, looksPruned } from "./pruning-boundary.ts"
import { hasBloom, hasTransactions } from "./pruning-evidence.ts"
import { checkHash } from "./same-fork.ts"
import { logsInReceipts, type ReceiptLogs, sampleReceipts } from "./whole-blocks.ts"
import { readWhole } from "./whole-or-filtered.ts"

/** The waits before each further read of a block, where no receipts show whether it has logs. */
const WAITS_MS = { long: [50, 100, 200, 400, 800, 1600], short: [50, 150, 300] } as const

/** Logs that are missing more than this many blocks below a node's head are not late, but may be pruned. */
const LATE_BLOCKS = 16

const isTooOldToBeLate = (node: RpcNode, block: Header): boolean => block.number < node.head - LATE_BLOCKS

/** Adds a value to those that one position of a filter allows. Null already allows every value. */
const including = (allowed: ReadonlyArray<string> | null, value: string) => allowed && [...new Set([...allowed, value])]

/** Widens a filter so that the log passes it. */
const widenToInclude = ({ address, topics }: LogFilter, log: Log): LogFilter => ({
  address: including(address, log.address),
  topics: topics.slice(0, log.topics.length).map((allowed, i) => including(allowed, log.topics[i]!)),
})

/**
 * Reads a block's logs from a node that serves neither block receipts nor unfiltered logs. Each call also asks for a log
 * that is known from one transaction's receipt, so `[]` can only mean that the node lacks the logs. The result is then `none`.
 */
const readWithKnownLog = Effect.fnUntraced(function* (
  node: RpcNode,
  block: Header,
  { filters }: WantedLogs,
): Effect.fn.Return<ReceiptLogs, RpcFailure> {
  const sampled = yield* sampleReceipts(node, block)
  if (typeof sampled === "string" || sampled.length === 0) return sampled
  const knownLog = sampled[0]!
  const answers = yield* Effect.forEach(filters, (filter) =>
    logsOfBlocks(node, [block], [widenToInclude(filter, knownLog)]),
  )
  if (answers.some((logs) => logs.length === 0)) return "none"
  const logs = yield* node.client.read(() => joinAnswers(answers))
  return yield* renumber(node, logs)
})

/**
 * Reads the logs of a block on a chain that executes blocks after it has accepted them, such as Avalanche. Receipts show
 * that the node has executed the block. At a node that serves none, its head must show that.
 */
const readOnceExecuted = Effect.fnUntraced(function* (
  node: RpcNode,
  block: Header,
  wanted: WantedLogs,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  let receipts = yield* logsInReceipts(node, block)
  if (receipts === "unusable") receipts = yield* readWithKnownLog(node, block, wanted)

  if (receipts === "unusable") {
    // This read waits until the node's head shows that it has executed the block.
    const { logs } = yield* logsNearHead(node, block.number, block.number, block, wanted.filters)
    for (const log of logs) yield* checkHash(node, log, block)
    return yield* renumber(node, logs)
  }
  if (receipts === "none") {
    const isPruned = isTooOldToBeLate(node, block) && (yield* looksPruned(node, block))
    if (isPruned) return yield* failPruned(node, block.number)
    return yield* notExecuted(node, block.number)
  }
  return receipts
})

/** Fails for a block that has transactions and a bloom, but whose receipts and logs the node lacks. */
const failMissingLogs = (node: RpcNode, block: Header): Effect.Effect<never, RpcFailure> => {
  if (isTooOldToBeLate(node, block)) return failPruned(node, block.number)
  const reason = `the node has the header of block ${block.number} but not its logs; if this lasts, add another node to urls`
  return Effect.fail(node.client.failure("missing", reason))
}

/** How long to wait for a block's logs. Even unlikely logs get a short wait at a node that has been late before. */
const waitsFor = (node: RpcNode, block: Header, areLogsLikely: boolean): ReadonlyArray<number> => {
  if (isTooOldToBeLate(node, block)) return []
  if (areLogsLikely) return WAITS_MS.long
  return node.logs.wasLate ? WAITS_MS.short : []
}

/** Returns the logs, if any, of a block for which even the unfiltered answer was empty. Fails if the node lacks them. */
export const resolveEmptyAnswer = Effect.fnUntraced(function* (
  node: RpcNode,
  block: Header,
  wanted: WantedLogs,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  if (block.isExecutedLater) return yield* readOnceExecuted(node, block, wanted)
  const traits = node.logs
  const needsFilter = traits.needsFilter(block.number)
  const announcesLogs = hasBloom(block)

  // These are the logs in the receipts, or `none` if the node lacks the receipts, or `unusable` if it serves no receipts.
  let receipts = yield* logsInReceipts(node, block)
  if (receipts === "unusable" && needsFilter) receipts = yield* readWithKnownLog(node, block, wanted)
  if (typeof receipts !== "string") {
    if (announcesLogs && receipts.length === 0) traits.learn("bloomWithoutLogs")
    return receipts
  }

  // Without a bloom, missing receipts may also mean that no transaction ran, so they lead only to a limited wait.
  const lacksReceipts = receipts === "none" && hasTransactions(block)
  if (lacksReceipts && announcesLogs) {
    traits.learn("lateLogs")
    return yield* failMissingLogs(node, block)
  }

  // A block with neither receipts nor transactions has a false bloom, unless that clearly announces a wanted log.
  const isBloomFalse = announcesLogs && receipts === "none" && !probablyLacksLogs(block, [], wanted)
  // At a node that needs a filter, the answer may be empty because the announced logs are not among the wanted ones.
  const isBloomEvidence = announcesLogs && !isBloomFalse && !traits.hasFalseBlooms && !needsFilter
  const areLogsLikely = isBloomEvidence || lacksReceipts
  for (const ms of waitsFor(node, block, areLogsLikely)) {
    yield* Effect.sleep(ms)
    const logs = yield* readWhole(node, [block], wanted)
    if (logs.length > 0) return logs
  }

  if (areLogsLikely && (yield* looksPruned(node, block))) return yield* failPruned(node, block.number)
  if (isBloomFalse) traits.learn("bloomWithoutLogs")
  return []
})
