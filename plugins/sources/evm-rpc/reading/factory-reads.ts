import { Effect } from "effect"
import type { SourceRecord, SourceRefused } from "../../../../core/plugin/index.ts"
import { reportUndecodableCreations } from "../routing/creations.ts"
import type { LogRouting } from "../routing/log-routing.ts"
import type { TransactionRouting } from "../routing/transaction-routing.ts"
import type { RpcFailure } from "../rpc/errors.ts"
import type { RpcNode } from "../rpc/nodes.ts"
import type { Header } from "../wire/header.ts"
import { joinLogs } from "../wire/log-identity.ts"
import { joinAnswers, type Log } from "../wire/logs.ts"
import { receiptOfCall } from "../wire/receipt.ts"
import { MalformedAnswer } from "../wire/values.ts"
import { chainChanged } from "./block-reads.ts"
import { type Block, hashesOfUnknownOutcome } from "./blocks.ts"
import type { Chain } from "./chain.ts"
import { checkIndexes } from "./logs/indexes.ts"
import type { BlockLogs } from "./logs/near-head.ts"
import { numberAlike } from "./logs/numbering.ts"
import { checkSameFork, type RangeContents } from "./range-reads.ts"

/** The records of new children, and the node that returned the logs. */
interface Followed {
  readonly records: ReadonlyArray<SourceRecord>
  readonly by: RpcNode | null
}

/** Adds the children that the logs announce. Must be called in chain order. */
const discover = Effect.fnUntraced(function* (chain: Chain, routing: LogRouting, { logs, by }: BlockLogs) {
  if (routing.creations === null) return []
  yield* checkIndexes(chain.nodes, routing, { logs, by })
  const { records, undecodable } = routing.creations.discover(logs)
  const factories = undecodable.map(({ address }) => address)
  yield* reportUndecodableCreations(undecodable.length, factories)
  return records
})

const after = <A extends Followed>(earlier: ReadonlyArray<SourceRecord>, followed: A): A => ({
  ...followed,
  records: [...earlier, ...followed.records],
})

const join = (logs: ReadonlyArray<Log>, more: ReadonlyArray<Log>) =>
  Effect.suspend(() => {
    try {
      // `joinAnswers` checks that both name the same blocks.
      return Effect.succeed(joinAnswers([joinLogs(logs, more)]))
    } catch (error) {
      if (!(error instanceof MalformedAnswer)) throw error
      return Effect.fail(chainChanged(error.message))
    }
  })

/**
 * Completes the range that begins at `from` with the logs of children that were unknown when it was requested. They
 * were created in this range, or in an earlier one that was still in flight. Also returns the records of new children.
 */
export const followRange = Effect.fnUntraced(function* (
  chain: Chain,
  routing: LogRouting,
  from: number,
  contents: RangeContents,
): Effect.fn.Return<Omit<RangeContents, "by"> & Followed, RpcFailure | SourceRefused> {
  const { end, by } = contents
  const records = yield* discover(chain, routing, contents)
  const { unasked } = routing
  if (unasked === null) return { ...contents, records }
  const range = { from: Math.max(from, routing.firstUnasked), to: end.number }
  const answer = yield* chain.logsBetween(range, unasked, by)
  // Two nodes, or two machines of one URL, may number logs differently. Then all logs must come from one answer.
  const all = answer.by === by && numberAlike(contents.logs, answer.logs) ? null : routing.refreshed()
  const more = all === null ? answer : yield* chain.logsBetween({ from, to: end.number }, all, answer.by)
  if (more.end.hash !== end.hash) return yield* chainChanged(`there are two blocks ${end.number}`)
  yield* checkSameFork(contents.blocks, more.logs, end)
  if (all !== null) return after(records, yield* followRange(chain, all, from, { ...contents, ...more }))
  return {
    ...contents,
    logs: yield* join(contents.logs, more.logs),
    timestamps: new Map([...contents.timestamps, ...more.timestamps]),
    records,
  }
})

/**
 * Completes the logs of blocks near the head with those of a factory's children that were unknown when they were
 * requested. Also returns the records of new children.
 */
export const followBlocks = Effect.fnUntraced(function* (
  chain: Chain,
  routing: LogRouting,
  headers: ReadonlyArray<Header>,
  { logs, by, isJoined }: BlockLogs,
): Effect.fn.Return<BlockLogs & Followed, RpcFailure | SourceRefused> {
  const records = yield* discover(chain, routing, { logs, by })
  const { unasked } = routing
  if (unasked === null) return { logs, by, records }
  const first = routing.firstUnasked
  const blocks = headers.filter(({ number }) => number >= first)
  const more = yield* chain.logsOf(blocks, unasked, null)
  if (more.by === by && !isJoined && !more.isJoined && numberAlike(logs, more.logs))
    return { logs: yield* join(logs, more.logs), by, records }
  const all = routing.refreshed()
  return after(records, yield* followBlocks(chain, all, headers, yield* chain.logsOf(headers, all, null)))
})

/**
 * Routes calls again once all children up to the last block are known. Children may have been added or removed since
 * the blocks were fetched.
 */
export const followCalls = Effect.fnUntraced(function* (
  chain: Chain,
  routing: TransactionRouting,
  blocks: ReadonlyArray<Block>,
): Effect.fn.Return<ReadonlyArray<Block>, RpcFailure | SourceRefused> {
  if (!routing.hasFactories) return blocks
  const late = blocks.flatMap(({ header, candidates }) => {
    const transactions = candidates.filter((transaction) => routing.routes(transaction, header.number) !== null)
    return transactions.length === 0 ? [] : [{ header, transactions }]
  })
  const receipts = late.length === 0 ? null : yield* chain.receiptsOf(late)
  const found = new Map(late.map(({ header, transactions }) => [header.number, transactions]))
  return blocks.map((block) => {
    const { header, transactions } = block
    const known = transactions.map(({ transaction, receipt }) => ({ transaction, receipt }))
    const more = (found.get(header.number) ?? []).flatMap((transaction) => {
      const receipt = receipts!.get(transaction)
      return receipt === undefined ? [] : [{ transaction, receipt: receiptOfCall(receipt, transaction) }]
    })
    const wanted = [...known, ...more].flatMap((one) => {
      const routes = routing.routes(one.transaction, header.number)
      return routes === null ? [] : [{ ...one, routes }]
    })
    return {
      ...block,
      transactions: wanted.toSorted(
        ({ transaction: a }, { transaction: b }) => a.position - b.position || a.call - b.call,
      ),
      candidates: [],
      unreadable: [...(block.unreadable ?? []), ...hashesOfUnknownOutcome(more)],
    }
  })
})
