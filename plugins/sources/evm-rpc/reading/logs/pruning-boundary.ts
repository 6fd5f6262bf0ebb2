/*
 * Decides whether a block lacks its logs because the node has pruned them, and finds the first block that it still serves.
 *
 * A header's bloom announces that its block has logs. If the node returns none, it may have pruned them, but some chains also
 * have false blooms. The pattern tells the two apart: a node prunes oldest first, which leaves one *boundary*, with no logs
 * before it and all announced logs after it. False blooms are scattered.
 *
 * 1. `looksPruned` samples blocks around the one in question and near the head, and looks for that pattern.
 * 2. `failPruned` finds the boundary by bisection, remembers it for the node, and fails with it.
 *
 * For example, block 500 lacks its logs. If the samples 496 to 504 lack theirs too, and those near head 9,000 have theirs,
 * the node is pruned. If block 499 has its logs, it is not.
 */
import { Effect } from "effect"
import { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { blockByNumber, blockNumbers, latestHeader } from "../block-reads.ts"
import {
  examineBlock,
  findHeader,
  HEADERS_AT_ONCE,
  headersAt,
  mayHaveLogs,
  seemsToLackLogs,
} from "./pruning-evidence.ts"
import { sendChecks, unfilteredLogs } from "./whole-blocks.ts"

/** Without receipts, this many blocks must lack the logs that their blooms announce before a node counts as pruned. */
const MIN_LACKING_BLOCKS = 2

/** How many blocks that should have logs are sampled just before the block in question, just after it, and near the head. */
const SAMPLES = { before: 4, after: 4, nearHead: 8 } as const

/** How far on each side of a block the samples are looked for. */
const SAMPLE_RADIUS = HEADERS_AT_ONCE / 2

/** Fetches the number of the node's head. A node that only serves ranges has not been asked for it yet. */
const fetchHeadNumber = Effect.fnUntraced(function* (node: RpcNode) {
  const [answer] = yield* sendChecks(node, [blockByNumber("latest")])
  const head = yield* latestHeader(node, answer!)
  return head.number
})

const heightsAround = (center: number) => blockNumbers(center - SAMPLE_RADIUS, center + SAMPLE_RADIUS - 1)

/** Chooses blocks that should have logs, around a block and near the head. They are in order, and include that block. */
const chooseSamples = Effect.fnUntraced(function* (node: RpcNode, block: Header) {
  const head = yield* fetchHeadNumber(node)
  const nearHead = Math.max(block.number, head - SAMPLE_RADIUS)
  const heights = new Set([...heightsAround(block.number), ...heightsAround(nearHead)])
  // The head itself is left out, because its logs may still be on their way.
  const otherHeights = [...heights].filter((height) => height >= 0 && height < head && height !== block.number)
  const headers = yield* headersAt(node, otherHeights)
  const candidates = headers.filter((header) => mayHaveLogs(node, header))
  const older = candidates.filter(({ number }) => number < block.number)
  const newer = candidates.filter(({ number }) => number > block.number)
  const samples = new Set([
    ...older.slice(-SAMPLES.before),
    block,
    ...newer.slice(0, SAMPLES.after),
    ...newer.slice(-SAMPLES.nearHead),
  ])
  return [...samples]
})

/** Whether pruning, and not a false bloom, explains why a block lacks its announced logs. */
export const looksPruned = Effect.fnUntraced(function* (
  node: RpcNode,
  block: Header,
): Effect.fn.Return<boolean, RpcFailure> {
  const traits = node.logs
  if (block.number < traits.prunedBefore) return true
  if (traits.hasFalseBlooms) return false

  const samples = yield* chooseSamples(node, block)
  const unfiltered = yield* unfilteredLogs(node, samples)
  const lacksLogs = yield* Effect.forEach(samples, (sample, i) => seemsToLackLogs(node, sample, unfiltered[i] ?? null))
  const firstWithLogs = lacksLogs.indexOf(false)
  const hasOneBoundary = firstWithLogs !== -1 && !lacksLogs.includes(true, firstWithLogs)
  // Any other pattern marks the node as one with false blooms.
  traits.learn(hasOneBoundary ? "oldGapsOnly" : "scatteredGaps")
  const isBlockBeforeBoundary = samples.indexOf(block) < firstWithLogs
  return hasOneBoundary && isBlockBeforeBoundary && firstWithLogs >= MIN_LACKING_BLOCKS
})

/** Finds the first block after the pruned ones, by bisection between a pruned block and the head. */
const findBoundary = Effect.fnUntraced(function* (node: RpcNode, prunedBlock: number) {
  let low = prunedBlock + 1
  let high = yield* fetchHeadNumber(node)
  while (low <= high) {
    const middle = Math.floor((low + high) / 2)
    // The middle block may have no logs, so the next one that should have some is examined in its place.
    const searchEnd = Math.min(high, middle + HEADERS_AT_ONCE)
    const block = yield* findHeader(node, middle, searchEnd, (header) => mayHaveLogs(node, header))
    const evidence = block === null ? "no-evidence" : yield* examineBlock(node, block)
    if (evidence === "pruned" || evidence === "suspect") low = block!.number + 1
    else high = middle - 1
  }
  return low
})

/** Finds and remembers the node's boundary, unless the known one already explains this pruned block. */
const updateBoundary = Effect.fnUntraced(function* (node: RpcNode, prunedBlock: number) {
  const traits = node.logs
  if (prunedBlock < traits.prunedBefore) return
  const isFirstBoundary = traits.prunedBefore === 0
  traits.prunedBefore = yield* findBoundary(node, prunedBlock)
  if (isFirstBoundary) yield* Effect.logWarning(`${node.client.label} has no logs before block ${traits.prunedBefore}`)
})

/** Fails for a block whose logs the node has pruned. The failure names the first block that the node serves. */
export const failPruned = Effect.fnUntraced(function* (
  node: RpcNode,
  number: number,
): Effect.fn.Return<never, RpcFailure> {
  // Ranges that fail at the same time share one search.
  yield* updateBoundary(node, number).pipe(node.logs.boundarySearch.withPermits(1))
  const lowest = node.logs.prunedBefore
  const { kind, reason } = node.client.failure(
    "missing",
    `the node has pruned the logs of block ${number}: it has none before block ${lowest}; add an archive node to urls`,
  )
  return yield* new RpcFailure({ kind, reason, lowest })
})
