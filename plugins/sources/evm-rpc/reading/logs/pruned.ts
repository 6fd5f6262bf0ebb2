import { Effect, Result } from "effect"
import { type LogFilter, passes } from "../../routing/log-filter.ts"
import type { Answer, Call } from "../../rpc/client.ts"
import { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { Bloom } from "../../wire/bloom.ts"
import type { Header } from "../../wire/header.ts"
import type { Log } from "../../wire/logs.ts"
import { blockByNumber, blockNumbers, headerAt, latestHeader } from "../block-reads.ts"
import { admits } from "./bloom-check.ts"
import { getLogs } from "./calls.ts"
import { isRefusal, logsInReceipts, onlyBlock, sendChecks, unfilteredLogs } from "./whole-blocks.ts"

/*
 * A node that has pruned old logs may keep the headers and answer `[]`. It prunes oldest first, so a range is complete if
 * the node still returns a witness: any log that is no newer than the first log of the range.
 */

/** The search for a witness is limited, because an idle chain has none. */
const SEARCH = { headers: 2048, blocks: 16 } as const

const HEADERS_AT_ONCE = 100

/** This many headers cost less than the search for a witness. */
const SHORT_GAP = 24

/** Without receipts, this many blocks must lack the logs that their blooms announce before a node counts as pruned. */
const EVIDENCE = 2

/** Asks with a filter, because some nodes prune only the index that filters use. */
const filterFor = (log: Log): LogFilter => ({ address: [log.address], topics: log.topics.map((topic) => [topic]) })

const witnessCall = ({ logsByHash }: RpcNode, log: Log): Call =>
  getLogs(filterFor(log), logsByHash ? { blockHash: log.blockHash } : onlyBlock(log.block))

/** The witness call to send after the calls for a range. Empty if the range probably needs no witness, or has none. */
export const witnessCheck = (node: RpcNode, from: number): ReadonlyArray<Call> => {
  const { witness, needsWitness } = node.logs
  return needsWitness && witness !== null && witness.block <= from ? [witnessCall(node, witness)] : []
}

const send = (node: RpcNode, call: Call): Effect.Effect<Answer> =>
  Effect.map(sendChecks(node, [call]), (answers) => answers[0]!)

const askByNumber = (node: RpcNode, log: Log) => send(node, getLogs(filterFor(log), onlyBlock(log.block)))

const hasLogs = (result: unknown): boolean => Array.isArray(result) && result.length > 0

const keepWitness = (node: RpcNode, log: Log): void => {
  const traits = node.logs
  // Copied, because its strings may keep the whole answer in memory.
  if (traits.witness === null || log.block < traits.witness.block) traits.witness = structuredClone(log)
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
  return headers.filter((header) => header !== null)
})

const hasBloom = ({ bloom }: Header): boolean => bloom !== null

export const hasTransactions = ({ transactions }: Header): boolean => (transactions ?? 0) > 0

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
 * Searches one block for a witness. `pruned`: the block has logs that the node does not return. `unexplained`: only its
 * bloom suggests that. `useless`: it has no logs, or the node gives no way to check.
 */
const probe = Effect.fnUntraced(function* (
  node: RpcNode,
  block: Header,
): Effect.fn.Return<Log | "pruned" | "unexplained" | "useless", RpcFailure> {
  // Receipts may hold logs that are neither in the bloom nor in `eth_getLogs`, such as Polygon's state syncs.
  const receipts = hasBloom(block) ? yield* logsInReceipts(node, block) : "unusable"
  const [logs] = typeof receipts === "string" ? yield* unfilteredLogs(node, [block]) : [receipts]
  const log = logs?.[0]
  if (log !== undefined && hasLogs(yield* Effect.fromResult(yield* askByNumber(node, log)))) return log
  if (log !== undefined) return "pruned"
  if (!hasBloom(block) || typeof receipts !== "string") return "useless"
  if (receipts === "none" && hasTransactions(block)) return "pruned"
  return logs === null ? "useless" : "unexplained"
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
  const announcing = (yield* headersAt(node, numbers)).filter(hasBloom)
  const before = announcing.filter((other) => other.number < number).slice(-4)
  const after = announcing.filter((other) => other.number > number)
  const samples = [...new Set([...before, block, ...after.slice(0, 4), ...after.slice(-8)])]
  const answered = (yield* unfilteredLogs(node, samples)).map((logs) => logs === null || logs.length > 0)
  const boundary = answered.indexOf(true)
  const isPruned = boundary >= EVIDENCE && boundary > before.length && !answered.includes(false, boundary)
  traits.hasFalseBlooms = boundary === -1 || answered.includes(false, boundary)
  return isPruned
})

/** A node that only serves ranges has not been asked for its head yet. */
const headOf = Effect.fnUntraced(function* (node: RpcNode) {
  const [answer] = yield* sendChecks(node, [blockByNumber("latest")])
  return (yield* latestHeader(node, answer!)).number
})

/** Finds the first block after the pruned ones by bisection, starting from the pruned block `lacking`. */
const findBoundary = Effect.fnUntraced(function* (node: RpcNode, lacking: number) {
  let low = lacking + 1
  for (let high = yield* headOf(node); low <= high;) {
    const middle = Math.floor((low + high) / 2)
    const block = yield* findHeader(node, middle, Math.min(high, middle + HEADERS_AT_ONCE), hasBloom)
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
    `the node has pruned the logs of block ${number}: it has none before block ${lowest}; add an archive node to urls, or create the network again with start ${lowest} or later`,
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
  /** The answer to `witnessCheck`, if that was sent. */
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

/** Looks for a witness in the blocks before the first log of the answer. */
const searchWitness = Effect.fnUntraced(function* (
  node: RpcNode,
  { from, to, filters, first, headers }: AnsweredRange,
) {
  const traits = node.logs
  const last = first === undefined ? to : first.block - 1
  traits.hasBlooms ||= headers.some(hasBloom)
  // Where blooms are all zeros, a block with transactions is the best guess.
  const mayHaveLogs = (header: Header) =>
    hasBloom(header) || (!traits.hasBlooms && traits.searchedBlocks < SEARCH.blocks / 4 && hasTransactions(header))
  const candidateFrom = Effect.fnUntraced(function* (at: number) {
    const known = headers.find(({ number }) => number === at)
    if (known !== undefined && mayHaveLogs(known)) return known
    const start = known === undefined ? at : at + 1
    const end = Math.min(last, start + SEARCH.headers - traits.searchedHeaders - 1)
    const found = yield* findHeader(node, start, end, mayHaveLogs)
    traits.searchedHeaders += Math.max(0, (found?.number ?? end) - start + 1)
    return found ?? headers.find((header) => header.number >= at && header.number <= last && hasBloom(header)) ?? null
  })
  for (let at = from; at <= last && traits.searchedBlocks < SEARCH.blocks;) {
    const block = yield* candidateFrom(at)
    if (block === null) break
    const found = yield* probe(node, block)
    if (typeof found !== "string") {
      keepWitness(node, found)
      // One URL may lead to several machines, of which only some are pruned.
      if (!filters.some((filter) => passes(filter, found))) return
      return yield* node.client.failure(
        "missing",
        `the node left out logs of block ${block.number} that it has; add another node to urls`,
      )
    }
    if (found === "pruned" || (found === "unexplained" && (yield* looksPruned(node, block)))) {
      traits.searchedHeaders = 0
      return yield* failPruned(node, block.number)
    }
    traits.searchedBlocks++
    at = block.number + 1
  }
  const gaveUp = traits.searchedHeaders >= SEARCH.headers || traits.searchedBlocks >= SEARCH.blocks
  if (gaveUp && from < traits.prunedBefore) return yield* failPruned(node, from)
  if (first !== undefined) keepWitness(node, first)
})

/** Fails if the node has pruned logs of a range that it answered. Every range is checked, because the boundary moves. */
export const checkNotPruned = Effect.fnUntraced(function* (
  node: RpcNode,
  range: AnsweredRange,
): Effect.fn.Return<void, RpcFailure> {
  const traits = node.logs
  const { from, first, check } = range
  traits.needsWitness = first?.block !== from
  if (first?.block === from) return keepWitness(node, first)
  const { witness } = traits
  if (witness !== null && witness.block <= from) {
    let answer = check ?? (yield* send(node, witnessCall(node, witness)))
    if (Result.isFailure(answer) && isRefusal(answer.failure) && node.logsByHash) {
      answer = yield* askByNumber(node, witness)
      if (Result.isSuccess(answer)) node.logsByHash = false
    }
    if (Result.isSuccess(answer) && hasLogs(answer.success)) return
    if (Result.isFailure(answer) && answer.failure.kind === "quota") return yield* answer.failure
    traits.witness = null
  }
  if (first !== undefined && (yield* startsComplete(node, range))) return keepWitness(node, first)
  yield* searchWitness(node, range)
})
