/*
 * Searches the start of a range for a *probe log*: a log of any contract that the node still returns. Nodes prune oldest
 * first, so such a log shows that the node has all later logs too. pruned.ts uses it to trust an answer that begins with
 * empty blocks.
 *
 * 1. Read headers from the start of the range, up to the first block that should have logs.
 * 2. Examine that block. If the node returns one of its logs, that is the probe log. If it has pruned them, the read fails.
 *    If the block shows neither, continue after it.
 *
 * For example, a node answers blocks 1,000 to 1,999 with a first log in block 1,700. The headers of 1,000 to 1,002 have empty
 * blooms, and that of 1,003 announces logs. The node returns one of them, so that is the probe log.
 *
 * An idle chain has no such log, so the search has a budget for each node, which is renewed when a probe log is kept. Once it
 * is used up, a range is accepted unless it begins in blocks that the node is already known to have pruned.
 */
import { Effect } from "effect"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import type { Log } from "../../wire/logs.ts"
import { failPruned, looksPruned } from "./pruning-boundary.ts"
import {
  examineBlock,
  findHeader,
  hasBloom,
  HEADERS_AT_ONCE,
  headersAt,
  logsInAnyReceipts,
  mayHaveLogs,
} from "./pruning-evidence.ts"
import { unfilteredLogs } from "./whole-blocks.ts"

/** How many headers the search may read, and how many blocks it may examine in vain. */
const BUDGET = { headers: 2048, blocks: 16 } as const

/** After so many blocks were examined in vain, transactions alone no longer make a block worth examining. */
const MAX_GUESSED_BLOCKS = BUDGET.blocks / 4

/** The blocks `from` to `to`, whose logs a node has answered. */
export interface SearchedRange {
  readonly from: number
  readonly to: number
  /** The first log of the answer; undefined if the answer was empty. */
  readonly first: Log | undefined
  /** The headers that came with the answer, in order. */
  readonly headers: ReadonlyArray<Header>
}

/** The last of the blocks at the start of the range for which the answer has no log. */
export const lastEmptyBlock = ({ to, first }: SearchedRange): number => (first === undefined ? to : first.block - 1)

/** Whether a block is likely enough to have logs to be examined. */
const isCandidate = (node: RpcNode, header: Header): boolean => {
  // On a chain that executes blocks later, a header has no bloom of its own logs.
  const mayGuess = node.logs.searchedBlocks < MAX_GUESSED_BLOCKS || header.isExecutedLater
  return mayGuess ? mayHaveLogs(node, header) : hasBloom(header)
}

/** Finds the first block worth examining from `from` on, before the range's first log. Null if there is none. */
const nextCandidate = Effect.fnUntraced(function* (node: RpcNode, range: SearchedRange, from: number) {
  const traits = node.logs
  const last = lastEmptyBlock(range)
  const known = range.headers.find(({ number }) => number === from)
  if (known !== undefined && isCandidate(node, known)) return known

  const start = known === undefined ? from : from + 1
  const headersLeft = BUDGET.headers - traits.searchedHeaders
  const end = Math.min(last, start + headersLeft - 1)
  const found = yield* findHeader(node, start, end, (header) => isCandidate(node, header))
  const searchedTo = found?.number ?? end
  traits.searchedHeaders += Math.max(0, searchedTo - start + 1)
  if (found !== null) return found

  // The headers that came with the answer cost nothing, so they are used even when the budget is spent.
  return range.headers.find((header) => header.number >= from && header.number <= last && hasBloom(header)) ?? null
})

/**
 * Whether a block is suspect only for its missing receipts, at a node that also lacks the receipts of a log which it does
 * return. Such a node keeps logs longer than receipts, so missing receipts are no sign of pruned logs.
 */
const hasPrunedOnlyReceipts = Effect.fnUntraced(function* (
  node: RpcNode,
  returnedLog: Log | undefined,
  suspect: Header,
) {
  if (returnedLog === undefined) return false
  const [unfiltered] = yield* unfilteredLogs(node, [suspect])
  const isSuspectByBloom = unfiltered !== null && hasBloom(suspect)
  if (isSuspectByBloom) return false
  const receipts = yield* logsInAnyReceipts(node, { number: returnedLog.block, hash: returnedLog.blockHash })
  return receipts === "none"
})

/**
 * Returns the oldest log of the range that can be found: one before the first log of the answer, or else that log, if
 * there is one. Fails if the search shows that the node has pruned a part of the range.
 */
export const searchProbeLog = Effect.fnUntraced(function* (
  node: RpcNode,
  range: SearchedRange,
): Effect.fn.Return<Log | undefined, RpcFailure> {
  const traits = node.logs
  const { from, first, headers } = range
  // An empty bloom rules out logs only at a node that fills blooms. The header of a block with logs shows whether it does,
  // and `headersAt` and `findHeader` note that in `traits.hasBlooms`.
  if (headers.some(hasBloom)) traits.learn("bloom")
  if (!traits.hasBlooms && first !== undefined) yield* headersAt(node, [first.block])

  const last = lastEmptyBlock(range)
  let next = from
  while (next <= last && traits.searchedBlocks < BUDGET.blocks) {
    const block = yield* nextCandidate(node, range, next)
    if (block === null) break
    // A bloom nearby shows that the node fills blooms, and then a block with an empty one need not be examined.
    if (!traits.hasBlooms && traits.searchedBlocks === 0)
      yield* findHeader(node, block.number, block.number + HEADERS_AT_ONCE, hasBloom)

    const evidence = mayHaveLogs(node, block) ? yield* examineBlock(node, block) : "no-evidence"
    const isLog = typeof evidence !== "string"
    if (isLog) return evidence
    if (evidence === "suspect" && (yield* hasPrunedOnlyReceipts(node, first, block))) break
    const isPruned = evidence === "suspect" ? yield* looksPruned(node, block) : evidence === "pruned"
    if (isPruned) {
      traits.searchedHeaders = 0
      return yield* failPruned(node, block.number)
    }
    traits.searchedBlocks++
    next = block.number + 1
  }

  const isBudgetSpent = traits.searchedHeaders >= BUDGET.headers || traits.searchedBlocks >= BUDGET.blocks
  if (isBudgetSpent && from < traits.prunedBefore) return yield* failPruned(node, from)
  return first
})
