import { Array as Arr, Effect } from "effect"
import type { RpcFailure } from "../../rpc/errors.ts"
import type { LogTraits } from "../../rpc/log-traits.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import { identityOf, joinLogs, pairLogs } from "../../wire/log-identity.ts"
import { compareLogs, type Log, numberedByBlock, transactionIndexOf } from "../../wire/logs.ts"
import { logsInReceipts, unfilteredLogs } from "./whole-blocks.ts"

/*
 * Some nodes start `logIndex` at 0 in each transaction. Their logs get the index that an ordinary node would give, which
 * takes all logs of the block: counting within a filtered answer would make match ids depend on the other monitors.
 */

/** After this many checks that found nothing, a block is checked only if its logs contradict each other. */
const MAX_CHECKS = { unknown: 16, block: 4 } as const

/** On an ordinary node, only logs below this index are checked, which keeps catching up fast. */
const LOW_INDEX = 4

/** Blocks that are read whole in one request. */
const AT_ONCE = 16

/** Whether two consecutive logs rule out numbering per block. */
const contradict = (a: Log | undefined, b: Log): boolean =>
  a?.block === b.block && (transactionIndexOf(a) ?? 0) > (transactionIndexOf(b) ?? Infinity)

/** Whether the logs of two answers, ordered by index, are in the order of their transactions. */
export const numberAlike = (logs: ReadonlyArray<Log>, others: ReadonlyArray<Log>): boolean =>
  joinLogs(logs, others).every((log, i, all) => !contradict(all[i - 1], log))

const needsCheck = ({ numbering, numberingChecks }: LogTraits, previous: Log | undefined, log: Log): boolean => {
  if (previous?.block === log.block && previous.index === log.index) return true
  if (numbering === "block" && log.index >= LOW_INDEX) return false
  if (numbering !== "transaction" && numberingChecks >= MAX_CHECKS[numbering]) return contradict(previous, log)
  // In the first transaction both numberings agree. A low index in a late one is unusual: the node may have been replaced.
  return (transactionIndexOf(log) ?? 0) > (numbering === "block" ? log.index : 0)
}

/** The logs with the indexes that they have in `whole`; null if one is not there. */
const withIndexesOf = (whole: ReadonlyArray<Log>, logs: ReadonlyArray<Log>): ReadonlyArray<Log> | null => {
  const pairs = pairLogs(whole.map(identityOf), logs)
  if (pairs.size < logs.length) return null
  return logs.map((log) => ({ ...log, index: pairs.get(log)!.index })).toSorted(compareLogs)
}

const blockOf = (logs: ReadonlyArray<Log>) => ({ number: logs[0]!.block, hash: logs[0]!.blockHash })

const haveSameIndexes = (logs: ReadonlyArray<Log>, others: ReadonlyArray<Log>): boolean =>
  logs.every(({ index }, i) => index === others[i]!.index)

const inReceipts = (node: RpcNode, logs: ReadonlyArray<Log>) =>
  Effect.map(logsInReceipts(node, blockOf(logs)), (found) => (typeof found === "string" ? [] : found))

/** Whether the indexes run from 0 without a gap through three transactions, which is unlikely to be chance. */
const countsThroughTransactions = (logs: ReadonlyArray<Log>): boolean =>
  logs.every((log, i) => log.index === i && !contradict(logs[i - 1], log)) &&
  new Set(logs.map(transactionIndexOf)).size >= 3

/** Infers the node's numbering from the logs of one block; `unknown` if both numberings would give the same indexes. */
const numberingOf = Effect.fnUntraced(function* (
  node: RpcNode,
  logs: ReadonlyArray<Log>,
): Effect.fn.Return<LogTraits["numbering"], RpcFailure> {
  if (numberedByBlock(logs) !== logs) return "transaction"
  if (countsThroughTransactions(logs)) return "block"
  const receipts = yield* inReceipts(node, logs)
  const expected = withIndexesOf(receipts, logs)
  if (expected !== null && haveSameIndexes(logs, expected))
    return transactionIndexOf(receipts[0]!) === transactionIndexOf(logs.at(-1)!) ? "unknown" : "block"
  // Receipts may differ for another reason: they may count system transactions that `eth_getLogs` leaves out.
  const whole = (yield* unfilteredLogs(node, [blockOf(logs)]))[0] ?? []
  if (whole.length === 0) return expected === null ? "unknown" : "transaction"
  if (numberedByBlock(whole) !== whole) return "transaction"
  return new Set(whole.map(transactionIndexOf)).size > 1 ? "block" : "unknown"
})

/** Renumbers the logs of one block of a node that numbers per transaction. */
const renumberBlock = Effect.fnUntraced(function* (
  node: RpcNode,
  logs: ReadonlyArray<Log>,
  unfiltered: ReadonlyArray<Log>,
) {
  const corrected =
    withIndexesOf(numberedByBlock(unfiltered), logs) ?? withIndexesOf(yield* inReceipts(node, logs), logs)
  if (corrected !== null) return corrected
  return yield* node.client.failure(
    "missing",
    `the node numbers logs per transaction and does not serve all logs of block ${logs[0]!.block}, which renumbering needs; add a node to urls that answers eth_getBlockReceipts, or eth_getLogs without a filter`,
  )
})

const learn = (node: RpcNode, numbering: LogTraits["numbering"]): Effect.Effect<void> => {
  const traits = node.logs
  traits.numberingChecks++
  if (numbering === "unknown" || numbering === traits.numbering || traits.numbering === "transaction")
    return Effect.void
  traits.numbering = numbering
  traits.numberingChecks = 0
  return numbering === "block"
    ? Effect.void
    : Effect.logInfo(`${node.client.label} numbers logs per transaction; its blocks are read whole to renumber them`)
}

/** The logs of one answer, numbered per block. For an ordinary node this costs only a few requests in total. */
export const renumber = Effect.fnUntraced(function* (
  node: RpcNode,
  logs: ReadonlyArray<Log>,
): Effect.fn.Return<ReadonlyArray<Log>, RpcFailure> {
  const traits = node.logs
  const isSuspect = (some: ReadonlyArray<Log>) => some.some((log, i) => needsCheck(traits, some[i - 1], log))
  if (!isSuspect(logs)) return logs
  const blocks = Map.groupBy(logs, ({ block }) => block)
  for (const block of blocks.values())
    if (traits.numbering !== "transaction" && isSuspect(block)) yield* learn(node, yield* numberingOf(node, block))
  if (traits.numbering !== "transaction") return logs
  for (const due of Arr.chunksOf(blocks.values().filter(isSuspect), AT_ONCE)) {
    const unfiltered = yield* unfilteredLogs(node, due.map(blockOf))
    for (const [i, block] of due.entries())
      blocks.set(block[0]!.block, [...(yield* renumberBlock(node, block, unfiltered[i] ?? []))])
  }
  return [...blocks.values()].flat()
})
