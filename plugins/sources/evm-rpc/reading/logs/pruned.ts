/*
 * Tells a range without logs from one whose logs a node has pruned, since such a node may keep the headers and answer `[]`.
 * It prunes oldest first, so a range is complete if the node still returns a probe log: any log that is no newer than the
 * first log of the range.
 *
 * If a node has a probe log that is old enough, it is asked for that. If it has none, or no longer returns it, a new one is
 * searched for. If that reveals pruning, the read fails and names the first block that the node serves.
 *
 * Invariants:
 * - The probe log is asked for in one request with the blocks that it vouches for, as one URL may lead to several machines.
 * - The search is bounded. If it finds nothing, the range is accepted, unless the node is known to have pruned it.
 */
import { Effect, Result } from "effect"
import { Allowance } from "../../../../shared/json-rpc/index.ts"
import type { LogFilter } from "../../routing/log-filter.ts"
import type { Answer, Call } from "../../rpc/client.ts"
import { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { Bloom } from "../../wire/bloom.ts"
import type { Header } from "../../wire/header.ts"
import type { Log } from "../../wire/logs.ts"
import { toQuantity } from "../../wire/values.ts"
import { blockByNumber, blockNumbers, headerAt, latestHeader } from "../block-reads.ts"
import { admits, hasEmptyBloom } from "./bloom-check.ts"
import { callOnceExecuted } from "./executed.ts"
import { getLogs } from "./get-logs.ts"
import { isRefusal, logsInReceipts, onlyBlock, sampleReceipts, sendChecks, unfilteredLogs } from "./whole-blocks.ts"

/**
 * How many headers and whole blocks the search for a probe log may read. It is limited, because an idle chain has no
 * such log.
 */
const SEARCH = { headers: 2048, blocks: 16 } as const

const HEADERS_AT_ONCE = 100

/**
 * The most blocks before a range's first log whose blooms are checked. So many headers cost less than the search for a
 * probe log.
 */
const SHORT_GAP = 24

/** Without receipts, this many blocks must lack the logs that their blooms announce before a node counts as pruned. */
const EVIDENCE = 2

/**
 * The filter that asks for one known log. A filter is used because some nodes prune only the index that filters use.
 */
const filterFor = (log: Log): LogFilter => ({ address: [log.address], topics: log.topics.map((topic) => [topic]) })

const probeLogCall = ({ logsByHash }: RpcNode, log: Log): Call =>
  getLogs(filterFor(log), logsByHash ? { blockHash: log.blockHash } : onlyBlock(log.block))

/** The probe log call to send after the calls for a range. Empty if the range probably needs no probe log, or has none. */
export const probeLogCheck = (node: RpcNode, from: number): ReadonlyArray<Call> => {
  const { probeLog, needsProbeLog } = node.logs
  return needsProbeLog && probeLog !== null && probeLog.block <= from ? [probeLogCall(node, probeLog)] : []
}

const callByNumber = (log: Log): Call => getLogs(filterFor(log), onlyBlock(log.block))

const hasLogs = (result: unknown): boolean => Array.isArray(result) && result.length > 0

const keepProbeLog = (node: RpcNode, log: Log): void => {
  const traits = node.logs
  // Copied, because its strings may keep the whole answer in memory.
  if (traits.probeLog === null || log.block < traits.probeLog.block) traits.probeLog = structuredClone(log)
  node.lowest = Math.min(node.lowest, log.block)
  traits.prunedBefore = Math.min(traits.prunedBefore, log.block)
  traits.searchedHeaders = 0
  traits.searchedBlocks = 0
}

/** The headers that the node has at these heights. */
const headersAt = Effect.fnUntraced(function* (node: RpcNode, numbers: ReadonlyArray<number>) {
  const answers = yield* sendChecks(node, numbers.map(blockByNumber))
  const headers = yield* Effect.forEach(numbers, (number, i) =>
    headerAt(node, answers[i]!, number).pipe(
      Effect.catchIf(
        ({ kind }) => kind === "missing" || kind === "refused",
        () => Effect.succeed(null),
      ),
    ),
  )
  const found = headers.filter((header) => header !== null)
  if (found.some(hasBloom)) node.logs.learn("bloom")
  return found
})

const hasBloom = ({ bloom }: Header): boolean => bloom !== null

export const hasTransactions = ({ transactions }: Header): boolean => (transactions ?? 0) > 0

/**
 * Whether a block probably has logs. Where headers have no blooms of their own, a block with transactions is the best
 * guess.
 */
const mayHaveLogs =
  (node: RpcNode) =>
  (header: Header): boolean =>
    hasBloom(header) || (!hasEmptyBloom(header, node.logs) && hasTransactions(header))

/** Some logs of a block, from whichever receipts the node serves. */
const anyReceipts = (node: RpcNode, block: Pick<Header, "number" | "hash">) =>
  Effect.flatMap(logsInReceipts(node, block), (logs) =>
    logs === "unusable" ? sampleReceipts(node, block) : Effect.succeed(logs),
  )

/** Whether a block seems to have logs that the node lacks, given its unfiltered answer (null if refused). */
const seemsToLack = Effect.fnUntraced(function* (node: RpcNode, block: Header, logs: ReadonlyArray<Log> | null) {
  if (logs !== null && (logs.length > 0 || hasBloom(block))) return logs.length === 0
  return hasTransactions(block) && (yield* anyReceipts(node, block)) === "none"
})
/** The first wanted header from `from` to `to`, read in growing batches. */
const findHeader = Effect.fnUntraced(function* (
  node: RpcNode,
  from: number,
  to: number,
  isWanted: (header: Header) => boolean,
) {
  for (let at = from, size = 4; at <= to; at += size, size = Math.min(HEADERS_AT_ONCE, 5 * size)) {
    const numbers = Array.from({ length: Math.min(size, to - at + 1) }, (_, i) => at + i)
    const found = (yield* headersAt(node, numbers)).find(isWanted)
    if (found !== undefined) return found
  }
  return null
})

/**
 * Looks for a probe log in one block. `pruned`: it has logs that the node does not answer. `unexplained`: only its bloom or
 * missing receipts suggest that. `useless`: it has no logs, or the node does not let us find out.
 */
const probe = Effect.fnUntraced(function* (
  node: RpcNode,
  block: Header,
): Effect.fn.Return<Log | "pruned" | "unexplained" | "useless", RpcFailure> {
  // Receipts may hold logs that are neither in the bloom nor in `eth_getLogs`, such as Polygon's state syncs.
  const receipts = hasBloom(block) ? yield* logsInReceipts(node, block) : "unusable"
  const [logs] = typeof receipts === "string" ? yield* unfilteredLogs(node, [block]) : [receipts]
  const found = logs ?? (yield* anyReceipts(node, block))
  const log = typeof found === "string" ? undefined : found[0]
  if (log !== undefined) {
    const answer = callOnceExecuted(node, callByNumber(log), log.block)
    if (hasLogs(yield* Effect.provideService(answer, Allowance, null))) return log
    return logs === null && !hasBloom(block) ? "useless" : "pruned"
  }
  if (typeof receipts !== "string") return "useless"
  if (receipts === "none" && hasTransactions(block)) return "pruned"
  return (yield* seemsToLack(node, block, logs ?? null)) ? "unexplained" : "useless"
})

/**
 * Distinguishes pruning from a false bloom by sampling around a block that lacks its announced logs. Pruning leaves one
 * boundary: no logs before it, and all announced logs after it.
 */
export const looksPruned = Effect.fnUntraced(function* (
  node: RpcNode,
  block: Header,
): Effect.fn.Return<boolean, RpcFailure> {
  const traits = node.logs
  if (block.number < traits.prunedBefore) return true
  if (traits.hasFalseBlooms) return false
  const { number } = block
  const head = yield* headOf(node)
  const around = (center: number) => Array.from({ length: HEADERS_AT_ONCE }, (_, i) => center - HEADERS_AT_ONCE / 2 + i)
  // The newest block is left out: its logs may be on their way.
  const numbers = [...new Set([...around(number), ...around(Math.max(number, head - HEADERS_AT_ONCE / 2))])].filter(
    (n) => n >= 0 && n < head && n !== number,
  )
  const announcing = (yield* headersAt(node, numbers)).filter(mayHaveLogs(node))
  const before = announcing.filter((other) => other.number < number).slice(-4)
  const after = announcing.filter((other) => other.number > number)
  const samples = [...new Set([...before, block, ...after.slice(0, 4), ...after.slice(-8)])]
  const unfiltered = yield* unfilteredLogs(node, samples)
  const lacking = yield* Effect.forEach(samples, (sample, i) => seemsToLack(node, sample, unfiltered[i] ?? null))
  const boundary = lacking.indexOf(false)
  const isPruned = boundary >= EVIDENCE && boundary > before.length && !lacking.includes(true, boundary)
  traits.learn(boundary === -1 || lacking.includes(true, boundary) ? "scatteredGaps" : "oldGapsOnly")
  return isPruned
})

/** Fetches the number of the node's head. A node that only serves ranges has not been asked for it yet. */
const headOf = Effect.fnUntraced(function* (node: RpcNode) {
  const [answer] = yield* sendChecks(node, [blockByNumber("latest")])
  return (yield* latestHeader(node, answer!)).number
})

/** Finds the first block after the pruned ones by bisection, starting from the pruned block `lacking`. */
const findBoundary = Effect.fnUntraced(function* (node: RpcNode, lacking: number) {
  let low = lacking + 1
  for (let high = yield* headOf(node); low <= high;) {
    const middle = Math.floor((low + high) / 2)
    const block = yield* findHeader(node, middle, Math.min(high, middle + HEADERS_AT_ONCE), mayHaveLogs(node))
    const found = block === null ? "useless" : yield* probe(node, block)
    if (found === "pruned" || found === "unexplained") low = block!.number + 1
    else high = middle - 1
  }
  return low
})

/** Fails for a block whose logs the node has pruned. The failure names the first block that the node serves. */
export const failPruned = Effect.fnUntraced(function* (
  node: RpcNode,
  number: number,
): Effect.fn.Return<never, RpcFailure> {
  const { logs: traits, client } = node
  yield* Effect.gen(function* () {
    if (number < traits.prunedBefore) return
    const isNews = traits.prunedBefore === 0
    traits.prunedBefore = yield* findBoundary(node, number)
    if (isNews) yield* Effect.logWarning(`${client.label} has no logs before block ${traits.prunedBefore}`)
  }).pipe(traits.boundarySearch.withPermits(1))
  const lowest = traits.prunedBefore
  const { kind, reason } = client.failure(
    "missing",
    `the node has pruned the logs of block ${number}: it has none before block ${lowest}; add an archive node to urls`,
  )
  return yield* new RpcFailure({ kind, reason, lowest })
})

/** What a node answered for a range. */
export interface AnsweredRange {
  readonly from: number
  readonly to: number
  readonly filters: ReadonlyArray<LogFilter>
  readonly first: Log | undefined
  /** The headers that came with it, in order. */
  readonly headers: ReadonlyArray<Header>
  /** The answer to `probeLogCheck`, if that was sent. */
  readonly check: Answer | undefined
}

/** Whether the first log comes so early that the blooms before it can show that nothing wanted is missing. */
const startsComplete = Effect.fnUntraced(function* (node: RpcNode, { from, filters, first, headers }: AnsweredRange) {
  if (first === undefined || first.block - from > SHORT_GAP) return false
  const known = headers.filter(({ number }) => number < first.block)
  const gap = blockNumbers(from, first.block - 1)
  const rest = yield* headersAt(
    node,
    gap.filter((number) => !known.some((header) => header.number === number)),
  )
  return [...known, ...rest].every((header) =>
    header.bloom === null
      ? !hasTransactions(header)
      : !filters.some((filter) => admits(new Bloom(header.bloom!), filter)),
  )
})

/** Whether the node lacks the receipts of a log that it answers. Then missing receipts are no sign of pruned logs. */
const outlivesReceipts = Effect.fnUntraced(function* (node: RpcNode, log: Log | undefined, block: Header) {
  if (log === undefined) return false
  const [logs] = yield* unfilteredLogs(node, [block])
  if (logs !== null && hasBloom(block)) return false
  return (yield* anyReceipts(node, { number: log.block, hash: log.blockHash })) === "none"
})

/** The oldest log of the range that can be found: one before the first log of the answer, or else that one. */
const searchProbeLog = Effect.fnUntraced(function* (node: RpcNode, { from, to, first, headers }: AnsweredRange) {
  const traits = node.logs
  const last = first === undefined ? to : first.block - 1
  if (headers.some(hasBloom)) traits.learn("bloom")
  // The header of a block with logs shows whether the node fills blooms.
  if (!traits.hasBlooms && first !== undefined) yield* headersAt(node, [first.block])
  const isCandidate = (header: Header) =>
    traits.searchedBlocks < SEARCH.blocks / 4 || header.isExecutedLater ? mayHaveLogs(node)(header) : hasBloom(header)
  const candidateFrom = Effect.fnUntraced(function* (at: number) {
    const known = headers.find(({ number }) => number === at)
    if (known !== undefined && isCandidate(known)) return known
    const start = known === undefined ? at : at + 1
    const end = Math.min(last, start + SEARCH.headers - traits.searchedHeaders - 1)
    const found = yield* findHeader(node, start, end, isCandidate)
    traits.searchedHeaders += Math.max(0, (found?.number ?? end) - start + 1)
    return found ?? headers.find((header) => header.number >= at && header.number <= last && hasBloom(header)) ?? null
  })
  for (let at = from; at <= last && traits.searchedBlocks < SEARCH.blocks;) {
    const block = yield* candidateFrom(at)
    if (block === null) break
    // A bloom nearby shows that the chain has blooms, so an empty one needs no receipts to explain it.
    if (!traits.hasBlooms && traits.searchedBlocks === 0)
      yield* findHeader(node, block.number, block.number + HEADERS_AT_ONCE, hasBloom)
    const found = mayHaveLogs(node)(block) ? yield* probe(node, block) : "useless"
    if (typeof found !== "string") return found
    if (found === "unexplained" && (yield* outlivesReceipts(node, first, block))) break
    if (found === "pruned" || (found === "unexplained" && (yield* looksPruned(node, block)))) {
      traits.searchedHeaders = 0
      return yield* failPruned(node, block.number)
    }
    traits.searchedBlocks++
    at = block.number + 1
  }
  const gaveUp = traits.searchedHeaders >= SEARCH.headers || traits.searchedBlocks >= SEARCH.blocks
  if (gaveUp && from < traits.prunedBefore) return yield* failPruned(node, from)
  return first
})

/**
 * Reads the blocks before the first log again, in one request with the probe log: one URL may lead to several machines, of
 * which only some are pruned. Returns whether the probe log came, and fails if the blocks have logs after all.
 */
const confirmEmpty = Effect.fnUntraced(function* (node: RpcNode, range: AnsweredRange, probeLog: Log) {
  const { from, to, filters, first } = range
  const where = { fromBlock: toQuantity(from), toBlock: toQuantity(first === undefined ? to : first.block - 1) }
  const answers = yield* sendChecks(node, [...filters.map((filter) => getLogs(filter, where)), callByNumber(probeLog)])
  const lists = yield* Effect.fromResult(Result.all(answers.slice(0, -1)))
  if (lists.some(hasLogs)) return yield* inconsistent(node, range)
  return yield* showsProbeLog(answers.at(-1)!)
})

const showsProbeLog = (answer: Answer): Effect.Effect<boolean, RpcFailure> =>
  Result.isFailure(answer) && answer.failure.kind === "quota"
    ? Effect.fail(answer.failure)
    : Effect.succeed(hasLogs(Result.getOrNull(answer)))

const inconsistent = (node: RpcNode, { from, to }: AnsweredRange): RpcFailure =>
  node.client.failure(
    "missing",
    `the node has the logs of blocks ${from} to ${to} in some answers only; if this lasts, add an archive node to urls`,
  )

/** Fails if the node has pruned logs of a range that it answered. Every range is checked, because the boundary moves. */
export const checkNotPruned = Effect.fnUntraced(function* (
  node: RpcNode,
  range: AnsweredRange,
): Effect.fn.Return<void, RpcFailure> {
  const traits = node.logs
  const { from, first, check } = range
  traits.needsProbeLog = first?.block !== from
  if (first?.block === from) return keepProbeLog(node, first)
  const { probeLog } = traits
  const applies = probeLog !== null && probeLog.block <= from
  if (applies) {
    const isRefused = check !== undefined && Result.isFailure(check) && isRefusal(check.failure)
    if (yield* check === undefined || isRefused ? confirmEmpty(node, range, probeLog) : showsProbeLog(check)) {
      if (isRefused) node.logsByHash = false
      return
    }
  }
  const found = (yield* startsComplete(node, range)) ? first : yield* searchProbeLog(node, range)
  if (applies) traits.probeLog = null
  if (found === undefined) return
  keepProbeLog(node, found)
  if (found !== first && !(yield* confirmEmpty(node, range, found))) return yield* inconsistent(node, range)
})
