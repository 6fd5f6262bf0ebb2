/*
 * Reads the logs of new blocks, and makes sure that none is missing.
 *
 * Near the head, a node's `[]` may mean "not indexed yet", and believing it would lose a deposit. A header in the same request
 * does not rule that out: it may come from another machine at the same URL, or be stored before the logs. Two things do:
 *
 * - The header's *bloom*, a filter of the addresses and topics in the block, can show that the block has no wanted log. It can
 *   also announce one by chance, so a bloom that announces a log which did not come is only a suspicion.
 * - A *whole* read, which has no filter. Any log in it shows that the node has all logs of that block.
 *
 * `logsOfHeaders` takes these steps:
 *
 * 1. Read the blocks, with filters or whole, unless their logs came with the poll of the head.
 * 2. Find the *suspect* blocks, for which neither the header nor the answer rules out missing logs. Usually there are none.
 * 3. Read those again whole, at most twice, and join the wanted logs of all answers.
 * 4. If a block still has no log at all, let its receipts or a short wait decide (empty-answer.ts). That may fail the read.
 *
 * For example, a filtered read of blocks 100 to 102 returns nothing. The blooms of 100 and 102 rule out the wanted Transfer,
 * but that of 101 does not, so only 101 is read whole. If 40 logs come and one is the Transfer, it is returned, and the first
 * node is noted as one whose logs can be late.
 */
import { Effect } from "effect"
import type { SourceRefused } from "../../../../../core/plugin/index.ts"
import { type LogFilter, passes } from "../../routing/log-filter.ts"
import type { WantedLogs } from "../../routing/log-routing.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { joinLogs } from "../../wire/log-identity.ts"
import type { Log } from "../../wire/logs.ts"
import { possiblyLacksLogs, probablyLacksLogs } from "./bloom-check.ts"
import { resolveEmptyAnswer } from "./empty-answer.ts"
import { refusalOf } from "./get-logs.ts"
import { renumber } from "./numbering.ts"
import { refusesAny } from "./refused.ts"
import { groupByBlock, readFiltered, readWhole, UNFILTERED } from "./whole-or-filtered.ts"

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

/** How often a suspect block is read again. */
const MAX_REREADS = 2

/** How many blocks at the end of a range are checked for logs that are late. So many fit into one call on most plans. */
export const NEWEST_BLOCKS = 10

/** The logs that a single filter wants. A bloom is then the only evidence that some are missing. */
export const wantedBy = (filter: LogFilter): WantedLogs => ({
  filters: [filter],
  expectedValues: 0,
  misses: () => false,
  hasPayments: false,
})

/** The filters with which a poll of the head asks this node for the logs of new blocks. Empty if it should not ask. */
export const filtersAtHead = (node: RpcNode, { filters }: WantedLogs): ReadonlyArray<LogFilter> => {
  const readsWhole = filters.length > 0 && node.logs.readsWhole(node.head + 1)
  const chosen = readsWhole ? UNFILTERED : filters
  // If the node refuses a filter, the logs come from receipts. Those take a request of their own anyway, and fail for a
  // block that has not come yet.
  return refusesAny(node, chosen) ? [] : chosen
}

const onlyWanted = (logs: ReadonlyArray<Log>, { filters }: WantedLogs): ReadonlyArray<Log> =>
  logs.filter((log) => filters.some((filter) => passes(filter, log)))

/** The blocks for which neither the header nor the answer rules out that wanted logs are missing. */
const suspectBlocks = (blocks: ReadonlyArray<Header>, answer: AnsweredLogs, wanted: WantedLogs) => {
  const logsByBlock = groupByBlock(answer.logs)
  return blocks.filter((block) => {
    const logs = logsByBlock.get(block.number) ?? []
    return probablyLacksLogs(block, logs, wanted) || possiblyLacksLogs(block, logs, wanted, answer.by.logs)
  })
}

/** Whether the first read of new blocks from this node is a whole one. */
const shouldReadWhole = (node: RpcNode, blocks: ReadonlyArray<Header>, wanted: WantedLogs): boolean => {
  // A filter that the node refuses is served from receipts, which hold all logs anyway.
  const usesReceipts = wanted.filters.some((filter) => refusalOf(node, filter)?.hasReceipts)
  if (usesReceipts) return true
  // A node's blocks are read whole from the start only while its filtered answers often leave suspect blocks.
  if (!node.logs.readsWhole(blocks[0]!.number)) return false
  if (wanted.filters.length > 1) return true
  // One filter costs no more calls than none, so it is still used if the headers rule out the wanted logs.
  return suspectBlocks(blocks, { logs: [], by: node }, wanted).length > 0
}

/** Gets the first answer for the blocks: the prefetched one, unless its logs cannot be numbered, or else a new one. */
const firstAnswer = (
  nodes: Nodes,
  blocks: ReadonlyArray<Header>,
  wanted: WantedLogs,
  prefetched: AnsweredLogs | null,
  trustsLogs: boolean,
): Effect.Effect<AnsweredLogs, RpcFailure | SourceRefused> => {
  const readFrom = (node: RpcNode) => {
    const read = shouldReadWhole(node, blocks, wanted) ? readWhole : readFiltered
    return Effect.map(read(node, blocks, wanted, trustsLogs), (logs) => ({ logs, by: node }))
  }
  const newAnswer = nodes.use(readFrom, { from: blocks[0]!.number })
  if (prefetched === null) return newAnswer
  return renumber(prefetched.by, prefetched.logs).pipe(
    Effect.map((logs) => ({ logs, by: prefetched.by })),
    Effect.catch(() => newAnswer),
  )
}

/** Reads blocks whole from one of the nodes. The nodes in `avoid` are asked only if the others fail. */
const readWholeFromAny = (nodes: Nodes, blocks: ReadonlyArray<Header>, wanted: WantedLogs, avoid: Set<RpcNode>) => {
  const readFrom = (node: RpcNode) => Effect.map(readWhole(node, blocks, wanted), (logs) => ({ logs, by: node }))
  return nodes.use(readFrom, { from: blocks[0]!.number, avoid })
}

/** The blocks for which the answer to a whole read shows that the node has their logs. */
const blocksShownBy = (answer: AnsweredLogs, blocks: ReadonlyArray<Header>, wanted: WantedLogs) => {
  const logsByBlock = groupByBlock(answer.logs)
  const withLogs = blocks.filter(({ number }) => logsByBlock.has(number))
  const wasFiltered = answer.by.logs.needsFilter(blocks[0]!.number)
  if (!wasFiltered) return withLogs
  // The node insisted on filters, and a log for one filter says nothing about the calls for the others.
  const stillSuspect = suspectBlocks(blocks, answer, wanted)
  return withLogs.filter((block) => !stillSuspect.includes(block))
}

/** Whether the block's bloom is strong evidence of a wanted log that is not among these logs. */
const isLogProbablyMissing = (block: Header, logs: ReadonlyArray<Log>, wanted: WantedLogs): boolean => {
  const logsOfBlock = logs.filter((log) => log.block === block.number)
  return probablyLacksLogs(block, logsOfBlock, wanted)
}

/** Reads suspect blocks again whole. Returns the wanted logs of all answers, including the first. */
const rereadSuspects = Effect.fnUntraced(function* (
  nodes: Nodes,
  suspects: ReadonlyArray<Header>,
  first: AnsweredLogs,
  wanted: WantedLogs,
) {
  const firstNode = first.by
  const firstLogs = onlyWanted(first.logs, wanted)
  const askedNodes = new Set([firstNode])
  /** The suspect blocks whose logs no reread has shown yet. */
  const emptyBlocks = new Set(suspects)
  let logs = firstLogs
  let toReread = suspects

  for (let reread = 1; reread <= MAX_REREADS && toReread.length > 0; reread++) {
    // A weak suspicion is first put to the same node. For logs that are probably missing, another is the better source.
    const asksSameNode = reread === 1 && !toReread.some((block) => isLogProbablyMissing(block, logs, wanted))
    const avoid = asksSameNode ? new Set(nodes.list.filter((node) => node !== firstNode)) : askedNodes
    const answer = yield* readWholeFromAny(nodes, toReread, wanted, avoid)
    askedNodes.add(answer.by)
    logs = joinLogs(logs, onlyWanted(answer.logs, wanted))

    for (const block of blocksShownBy(answer, toReread, wanted)) {
      const wasEmpty = emptyBlocks.delete(block)
      // An earlier whole read had no logs of this block, so they came late.
      if (wasEmpty && reread > 1) firstNode.logs.learn("lateLogs")
    }

    const hasUnaskedNode = askedNodes.size < nodes.list.length
    toReread = toReread.filter((block) => {
      if (emptyBlocks.has(block)) return hasUnaskedNode || isLogProbablyMissing(block, logs, wanted)
      // A node has shown its logs of this block, so only another node could add to them.
      return hasUnaskedNode && isLogProbablyMissing(block, logs, wanted)
    })
  }

  for (const block of emptyBlocks) {
    const found = yield* nodes.use((node) => resolveEmptyAnswer(node, block, wanted), { from: block.number })
    // A node that insists on filters was never asked for the unwanted logs, so it was not late with them.
    if (found.length > 0 && !firstNode.logs.needsFilter(block.number)) firstNode.logs.learn("lateLogs")
    logs = joinLogs(logs, onlyWanted(found, wanted))
  }
  if (logs.length > firstLogs.length) firstNode.logs.learn("lateLogs")
  return logs
})

/**
 * Reads the wanted logs of exactly these blocks.
 *
 * @param prefetched an answer for all of these blocks that came with the poll. It is checked like any other answer
 * @param trustsLogs whether the first read may do without the header that shows that the node has the blocks
 */
export const logsOfHeaders = Effect.fnUntraced(function* (
  nodes: Nodes,
  blocks: ReadonlyArray<Header>,
  wanted: WantedLogs,
  prefetched: AnsweredLogs | null,
  trustsLogs = false,
): Effect.fn.Return<BlockLogs, RpcFailure | SourceRefused> {
  if (wanted.filters.length === 0) return { logs: [], by: null }
  const first = yield* firstAnswer(nodes, blocks, wanted, prefetched, trustsLogs)
  const node = first.by
  const firstLogs = onlyWanted(first.logs, wanted)

  if (blocks.some(({ bloom }) => bloom !== null)) node.logs.learn("bloom")
  // Only a whole read, such as one that came with the poll, holds a log that passes no filter.
  const hasUnwantedLogs = firstLogs.length < first.logs.length
  if (hasUnwantedLogs) node.logs.servedUnfiltered()
  // Whether a filtered read would have left suspect blocks decides whether the node's next blocks are read whole.
  const suspectsIfFiltered = suspectBlocks(blocks, { logs: firstLogs, by: node }, wanted)
  node.logs.learn(suspectsIfFiltered.length > 0 ? "unprovenRead" : "provenRead")

  const suspects = suspectBlocks(suspectsIfFiltered, first, wanted)
  if (suspects.length === 0) return { logs: firstLogs, by: node }
  const logs = yield* rereadSuspects(nodes, suspects, first, wanted)
  return { logs, by: node, isJoined: logs.length > firstLogs.length }
})
