/*
 * Tells a range without logs from one whose logs the node has pruned. Such a node may keep the headers and answer `[]`, so the
 * deposits in those blocks would be missed without any error.
 *
 * Nodes prune oldest first, so only the empty blocks before an answer's first log are in doubt. The evidence for them is a
 * *probe log*: a log of any contract that is known to exist. While the node returns it, it has all later logs too. The oldest
 * such log is remembered for each node. `checkNotPruned` takes these steps, until one of them accepts the range:
 *
 * 1. The answer has a log in the range's first block, so no block is in doubt.
 * 2. The remembered probe log is not after the range's first block, and the node still returns it.
 * 3. Few blocks are in doubt, and their headers rule out the wanted logs.
 * 4. Those blocks are searched for a new probe log (probe-log-search.ts). If that reveals pruning, the read fails and names
 *    the first block that the node serves. The search is bounded: if it finds nothing, the range is accepted, unless the node
 *    is known to have pruned it.
 *
 * For example, the probe log is in block 900, and the node answers `[]` for blocks 1,000 to 1,999. If it returns the probe
 * log, the range really is empty. If it has meanwhile pruned everything before block 1,500, the probe log is gone, the search
 * meets a block whose logs are missing, and the read fails.
 *
 * One URL may lead to several machines, of which only some are pruned. So a probe log counts only if it comes in the same
 * request as the empty answer that it vouches for.
 */
import { Effect, Result } from "effect"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { Answer, Call } from "../../rpc/client.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { Bloom } from "../../wire/bloom.ts"
import type { Header } from "../../wire/header.ts"
import type { Log } from "../../wire/logs.ts"
import { toQuantity } from "../../wire/values.ts"
import { blockNumbers } from "../block-reads.ts"
import { admits } from "./bloom-check.ts"
import { getLogs } from "./get-logs.ts"
import { lastEmptyBlock, type SearchedRange, searchProbeLog } from "./probe-log-search.ts"
import { callForLog, filterForLog, hasLogs, hasTransactions, headersAt } from "./pruning-evidence.ts"
import { isRefusal, sendChecks } from "./whole-blocks.ts"

/**
 * The most blocks before a range's first log whose headers are checked. So many headers cost less than the search for a
 * probe log.
 */
const MAX_CHECKED_HEADERS = 24

/** What a node answered for the blocks `from` to `to`. `first` is the first log of that answer, if it has any. */
export interface AnsweredRange extends SearchedRange {
  /** The filters with which the logs were asked for. */
  readonly filters: ReadonlyArray<LogFilter>
  /** The answer to `probeLogCheck`, if that was sent. */
  readonly check: Answer | undefined
}

/** The node's remembered probe log, if it is old enough to vouch for a range that begins at `from`; otherwise null. */
const probeLogFor = (node: RpcNode, from: number): Log | null => {
  const { probeLog } = node.logs
  return probeLog !== null && probeLog.block <= from ? probeLog : null
}

/**
 * The call for the probe log, to be sent in one request with the calls for a range that begins at `from`. There is no call
 * if no probe log is old enough, or if the previous range needed none, because this one then probably needs none either.
 */
export const probeLogCheck = (node: RpcNode, from: number): ReadonlyArray<Call> => {
  const probeLog = probeLogFor(node, from)
  if (probeLog === null || !node.logs.needsProbeLog) return []
  if (node.logsByHash) return [getLogs(filterForLog(probeLog), { blockHash: probeLog.blockHash })]
  return [callForLog(probeLog)]
}

/** Notes that the node has returned this log. It becomes the probe log, unless an older one is remembered. */
const keepProbeLog = (node: RpcNode, log: Log): void => {
  const traits = node.logs
  const isOldest = traits.probeLog === null || log.block < traits.probeLog.block
  // The log is copied, because its strings may keep the whole answer in memory.
  if (isOldest) traits.probeLog = structuredClone(log)
  node.lowest = Math.min(node.lowest, log.block)
  traits.prunedBefore = Math.min(traits.prunedBefore, log.block)
  // This renews the budget of the search.
  traits.searchedHeaders = 0
  traits.searchedBlocks = 0
}

const inconsistentAnswers = (node: RpcNode, { from, to }: AnsweredRange): RpcFailure =>
  node.client.failure(
    "missing",
    `the node has the logs of blocks ${from} to ${to} in some answers only; if this lasts, add an archive node to urls`,
  )

/** Whether the call for a probe log has returned it. An error counts as no, except that an exceeded quota fails the read. */
const showsProbeLog = (answer: Answer): Effect.Effect<boolean, RpcFailure> => {
  if (Result.isSuccess(answer)) return Effect.succeed(hasLogs(answer.success))
  if (answer.failure.kind === "quota") return Effect.fail(answer.failure)
  return Effect.succeed(false)
}

/**
 * Reads the empty blocks at the start of the range again, in one request with a probe log. Returns whether the probe log
 * came, and fails if those blocks have logs after all.
 */
const rereadWithProbeLog = Effect.fnUntraced(function* (node: RpcNode, range: AnsweredRange, probeLog: Log) {
  const emptyBlocks = { fromBlock: toQuantity(range.from), toBlock: toQuantity(lastEmptyBlock(range)) }
  const rangeCalls = range.filters.map((filter) => getLogs(filter, emptyBlocks))
  const answers = yield* sendChecks(node, [...rangeCalls, callForLog(probeLog)])
  const rangeAnswers = answers.slice(0, -1)
  const probeAnswer = answers.at(-1)!
  const rangeResults = yield* Effect.fromResult(Result.all(rangeAnswers))
  if (rangeResults.some(hasLogs)) return yield* inconsistentAnswers(node, range)
  return yield* showsProbeLog(probeAnswer)
})

/** Whether the node still returns its remembered probe log. It is asked now, unless that was done along with the range. */
const stillReturnsProbeLog = Effect.fnUntraced(function* (node: RpcNode, range: AnsweredRange, probeLog: Log) {
  const { check } = range
  if (check === undefined) return yield* rereadWithProbeLog(node, range, probeLog)
  const wasRefused = Result.isFailure(check) && isRefusal(check.failure)
  if (!wasRefused) return yield* showsProbeLog(check)
  // The refused call may have named its block by hash. If asking by number works, the node is asked that way from now on.
  const isReturned = yield* rereadWithProbeLog(node, range, probeLog)
  if (isReturned) node.logsByHash = false
  return isReturned
})

/** Whether a header shows that its block has no log for these filters: by its bloom, or else by having no transactions. */
const rulesOutLogs = (header: Header, filters: ReadonlyArray<LogFilter>): boolean => {
  const { bloom } = header
  if (bloom === null) return !hasTransactions(header)
  return !filters.some((filter) => admits(new Bloom(bloom), filter))
}

/** Whether the first log comes so early that the headers before it can be checked, and they all rule out wanted logs. */
const headersExplainEmptyStart = Effect.fnUntraced(function* (node: RpcNode, range: AnsweredRange) {
  const { from, filters, first, headers } = range
  if (first === undefined || first.block - from > MAX_CHECKED_HEADERS) return false
  const known = headers.filter(({ number }) => number < first.block)
  const emptyBlocks = blockNumbers(from, first.block - 1)
  const unknownBlocks = emptyBlocks.filter((number) => !known.some((header) => header.number === number))
  const fetched = yield* headersAt(node, unknownBlocks)
  return [...known, ...fetched].every((header) => rulesOutLogs(header, filters))
})

/** Fails if the node has pruned logs of a range that it answered. Every range is checked, because nodes keep pruning. */
export const checkNotPruned = Effect.fnUntraced(function* (
  node: RpcNode,
  range: AnsweredRange,
): Effect.fn.Return<void, RpcFailure> {
  const { from, first } = range
  const startsWithLog = first?.block === from
  node.logs.needsProbeLog = !startsWithLog
  if (startsWithLog) return keepProbeLog(node, first)

  const remembered = probeLogFor(node, from)
  if (remembered !== null && (yield* stillReturnsProbeLog(node, range, remembered))) return

  const isStartExplained = yield* headersExplainEmptyStart(node, range)
  const oldestLog = isStartExplained ? first : yield* searchProbeLog(node, range)
  // The node has not returned the remembered probe log, so that is forgotten.
  if (remembered !== null) node.logs.probeLog = null
  if (oldestLog === undefined) return
  keepProbeLog(node, oldestLog)
  if (oldestLog === first) return

  // The search sent requests of its own, which may have reached another machine than the one that answered the range.
  const isConfirmed = yield* rereadWithProbeLog(node, range, oldestLog)
  if (!isConfirmed) return yield* inconsistentAnswers(node, range)
})
