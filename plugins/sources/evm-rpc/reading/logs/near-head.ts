import { Effect, Result } from "effect"
import type { SourceRefused } from "../../../../../core/plugin/error.ts"
import { type LogFilter, passes } from "../../routing/log-filter.ts"
import type { LogRouting } from "../../routing/log-routing.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { Nodes, RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { joinLogs } from "../../wire/log-identity.ts"
import { type Log, numberedByBlock } from "../../wire/logs.ts"
import { possiblyLacksLogs, probablyLacksLogs } from "./bloom-check.ts"
import { renumber } from "./numbering.ts"
import { failPruned, hasTransactions, looksPruned } from "./pruned.ts"
import { callsForBlock, logsOfBlocks } from "./reads.ts"
import { isRefusal, logsInReceipts, NO_FILTER, sendChecks } from "./whole-blocks.ts"

/*
 * Near the head `[]` may mean "not yet". A header in the same request does not settle that: it may come from another node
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

/** A hash that no block has. */
const UNKNOWN_HASH = `0x${"5a".repeat(32)}`

/** How often a block that may lack logs is read again. */
const RETRIES = 2

/** The budget for checks on weak evidence: how much each block adds, and the maximum. */
const SPOT_CHECKS = { perBlock: 0.125, max: 8 } as const

/** After this many forced checks, reading whole blocks in the first place is cheaper. */
const FORCED_CHECKS = 3

/** The waits for announced logs, in ms, where no receipts show whether they exist. */
const WAITS = { long: [50, 100, 200, 400, 800, 1600], short: [50, 150, 300] } as const

/** Logs that are missing this far below a node's head are not late but pruned. */
const LATE_BLOCKS = 16

const readsWhole = ({ logs }: RpcNode): boolean => logs.forcedChecks >= FORCED_CHECKS && !logs.needsFilter

/** The filters with which to ask this node for new blocks. */
export const filtersAtHead = (node: RpcNode, { filters }: LogRouting): ReadonlyArray<LogFilter> =>
  filters.length > 0 && readsWhole(node) ? UNFILTERED : filters

const byBlock = (logs: ReadonlyArray<Log>) => Map.groupBy(logs, ({ block }) => block)

const wanted = (logs: ReadonlyArray<Log>, { filters }: LogRouting): ReadonlyArray<Log> =>
  logs.filter((log) => filters.some((filter) => passes(filter, log)))

const readFiltered = (node: RpcNode, blocks: ReadonlyArray<Header>, { filters }: LogRouting) =>
  Effect.flatMap(logsOfBlocks(node, blocks, filters), (logs) => renumber(node, logs))

/** All logs of the blocks; only the wanted ones if the node insists on a filter. */
const readWhole = Effect.fnUntraced(function* (
  node: RpcNode,
  blocks: ReadonlyArray<Header>,
  routing: LogRouting,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  if (node.logs.needsFilter) return yield* readFiltered(node, blocks, routing)
  const whole = yield* Effect.result(logsOfBlocks(node, blocks, UNFILTERED))
  if (Result.isSuccess(whole)) return [...byBlock(whole.success).values()].flatMap(numberedByBlock)
  if (!isRefusal(whole.failure)) return yield* whole.failure
  const logs = yield* readFiltered(node, blocks, routing)
  node.logs.needsFilter = true
  return logs
})

/** Whether the node returns `[]` instead of an error for an unknown block. The result is cached. */
const answersEarly = Effect.fnUntraced(function* (node: RpcNode, { filters }: LogRouting) {
  const traits = node.logs
  if (traits.answersEarly !== null) return traits.answersEarly
  const answer = (yield* sendChecks(node, callsForBlock(UNKNOWN_HASH, filters.slice(0, 1))))[0]!
  if (Result.isFailure(answer) && (answer.failure.kind === "unreachable" || answer.failure.kind === "quota"))
    return true
  traits.answersEarly = Result.isSuccess(answer) && Array.isArray(answer.success)
  return traits.answersEarly
})

/**
 * The blocks to read again: all that probably lack logs, and those that possibly do. The latter are only spot-checked
 * unless the node is known to answer too early.
 */
const suspectBlocks = Effect.fnUntraced(function* (
  blocks: ReadonlyArray<Header>,
  { logs, by }: AnsweredLogs,
  routing: LogRouting,
) {
  const traits = by.logs
  traits.hasBlooms ||= blocks.some(({ bloom }) => bloom !== null)
  traits.spotChecks = Math.min(SPOT_CHECKS.max, traits.spotChecks + SPOT_CHECKS.perBlock * blocks.length)
  const answered = byBlock(logs)
  const logsOf = ({ number }: Header) => answered.get(number) ?? []
  const strong = new Set(blocks.filter((block) => probablyLacksLogs(block, logsOf(block), routing)))
  let weak = blocks.filter((block) => !strong.has(block) && possiblyLacksLogs(block, logsOf(block), routing, traits))
  if (traits.hasFalseBlooms && !traits.wasLate) weak = weak.filter(({ transactions }) => transactions !== 0)
  if (weak.length <= traits.spotChecks) traits.spotChecks -= weak.length
  else if (traits.wasLate || (!traits.hasFalseBlooms && (yield* answersEarly(by, routing))))
    traits.forcedChecks += weak.length
  else {
    // A late node lacks the newest block, and a pruned one the oldest.
    weak = [weak.at(-1)!, weak[0]!].slice(0, Math.floor(traits.spotChecks))
    traits.spotChecks -= weak.length
  }
  return blocks.filter((block) => strong.has(block) || weak.includes(block))
})

/** The logs of a block for which even the unfiltered answer was empty. Fails if the node lacks them. */
const explainEmpty = Effect.fnUntraced(function* (
  node: RpcNode,
  block: Header,
  routing: LogRouting,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  const traits = node.logs
  const receipts = yield* logsInReceipts(node, block)
  const isAnnounced = block.bloom !== null
  if (typeof receipts !== "string") {
    traits.hasFalseBlooms ||= isAnnounced && receipts.length === 0
    return receipts
  }
  const isOld = block.number < node.head - LATE_BLOCKS
  // Without a bloom, missing receipts may also mean that no transaction ran, so the wait is limited.
  const lacksReceipts = receipts === "none" && hasTransactions(block)
  if (lacksReceipts && isAnnounced) {
    traits.wasLate = true
    if (isOld) return yield* failPruned(node, block.number)
    return yield* node.client.failure(
      "missing",
      `the node has the header of block ${block.number} but not its logs; if this lasts, add another node to urls`,
    )
  }
  const hasNoTransactions = receipts === "none" && !probablyLacksLogs(block, [], routing)
  const expectsLogs = isAnnounced && !traits.hasFalseBlooms && !traits.needsFilter && !hasNoTransactions
  const waits = isOld ? [] : expectsLogs || lacksReceipts ? WAITS.long : traits.wasLate ? WAITS.short : []
  for (const ms of waits) {
    yield* Effect.sleep(ms)
    const logs = yield* readWhole(node, [block], routing)
    if (logs.length > 0) return logs
  }
  if (expectsLogs && (yield* looksPruned(node, block))) return yield* failPruned(node, block.number)
  traits.hasFalseBlooms ||= isAnnounced && hasNoTransactions
  return []
})

/** Reads suspect blocks again without a filter. Returns the wanted logs of all answers. */
const readAgain = Effect.fnUntraced(function* (
  nodes: Nodes,
  blocks: ReadonlyArray<Header>,
  first: AnsweredLogs,
  routing: LogRouting,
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
    // A spot check is about the node that answered; for logs that are probably missing, another one is the better source.
    const avoid = i === 0 && !open.some(lacksLogs) ? new Set(nodes.list.filter((node) => node !== first.by)) : asked
    const again = yield* nodes.use((by) => Effect.map(readWhole(by, open, routing), (logs) => ({ logs, by })), {
      from: open[0]!.number,
      avoid,
    })
    asked.add(again.by)
    logs = joinLogs(logs, wanted(again.logs, routing))
    const answered = byBlock(again.logs)
    for (const block of open)
      if (answered.has(block.number) && empty.delete(block) && i > 0) first.by.logs.wasLate = true
    const hasOthers = asked.size < nodes.list.length
    open = open.filter((block) => (empty.has(block) ? hasOthers || lacksLogs(block) : hasOthers && lacksLogs(block)))
  }
  for (const block of empty) {
    const found = yield* nodes.use((node) => explainEmpty(node, block, routing), { from: block.number })
    if (found.length > 0 && !first.by.logs.needsFilter) first.by.logs.wasLate = true
    logs = joinLogs(logs, wanted(found, routing))
  }
  if (logs.length > count) first.by.logs.wasLate = true
  return logs
})

/** The logs of exactly these blocks. `known` covers all of them, and is checked like any other answer. */
export const logsOfHeaders = Effect.fnUntraced(function* (
  nodes: Nodes,
  blocks: ReadonlyArray<Header>,
  routing: LogRouting,
  known: AnsweredLogs | null,
): Effect.fn.Return<BlockLogs, RpcFailure | SourceRefused> {
  if (routing.filters.length === 0) return { logs: [], by: null }
  const read = nodes.use(
    (by) => Effect.map((readsWhole(by) ? readWhole : readFiltered)(by, blocks, routing), (logs) => ({ logs, by })),
    { from: blocks[0]!.number },
  )
  const first: AnsweredLogs = yield* known === null
    ? read
    : renumber(known.by, known.logs).pipe(
        Effect.map((logs) => ({ logs, by: known.by })),
        Effect.catch(() => read),
      )
  const { by } = first
  const { wasLate } = by.logs
  const suspects = yield* suspectBlocks(blocks, first, routing)
  const own = wanted(first.logs, routing)
  if (suspects.length === 0) return { logs: own, by }
  let logs = yield* readAgain(nodes, suspects, first, routing)
  // The blocks that the spot check left out cannot be trusted either.
  if (by.logs.wasLate && !wasLate) {
    const rest = yield* suspectBlocks(
      blocks.filter((block) => !suspects.includes(block)),
      first,
      routing,
    )
    logs = yield* readAgain(nodes, rest, { logs, by }, routing)
  }
  return { logs, by, isJoined: logs.length > own.length }
})
