import { Effect } from "effect"
import { compareCursors, type Cursor, isAfter } from "../../../../../core/model/cursor.ts"
import type { SourceBatch, SourceEvent } from "../../../../../core/plugin/source.ts"
import { timeOf } from "../../routing/log-events.ts"
import type { Routing } from "../../routing/routing.ts"
import type { TraceRouting, Transfer, TransferRouting } from "../../routing/trace-routing.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import { functionOf, type TracedTransaction } from "../../traces/block-trace.ts"
import { isDelegate, movesValue } from "../../traces/frames.ts"
import type { Header } from "../../wire/header.ts"
import type { Transaction } from "../../wire/transactions.ts"
import { blockOf, callFields, FIRST_TRANSACTION, type Origin, OWN_CALL } from "../block-events.ts"
import type { Block } from "../blocks.ts"
import type { Chain } from "../chain.ts"
import { isBlock } from "../gaps.ts"
import { readTraces } from "./reads.ts"

/** The cursor's `secondary` for withdrawal 0. */
const FIRST_WITHDRAWAL = 2 ** 29

/** Returns a function that tells how often it got the same values before. */
const counter = () => {
  const counts = new Map<string, number>()
  return (...values: ReadonlyArray<unknown>): number => {
    const key = values.join()
    const before = counts.get(key) ?? 0
    counts.set(key, before + 1)
    return before
  }
}

const transferEvents = (
  { header, transactions, withdrawals = [] }: Block,
  traced: ReadonlyArray<TracedTransaction>,
  routing: Routing,
): ReadonlyArray<SourceEvent> => {
  const events: Array<SourceEvent> = []
  const equalBefore = counter()
  const add = (
    wanted: TransferRouting | null | undefined,
    secondary: number,
    transaction: Pick<Transaction, "hash" | "index"> | null,
    { via, from, to, value, path }: Transfer & Origin,
  ) => {
    const interests = wanted?.interests({ from, to, value }, header.number) ?? []
    if (interests.length === 0) return
    events.push({
      cursor: { primary: header.number, secondary },
      index: equalBefore(secondary, from, to, value),
      interests,
      time: timeOf(header),
      fields: () => ({
        kind: "native_transfer",
        via,
        from,
        to,
        value,
        path,
        transaction: transaction && { hash: transaction.hash, index: transaction.index },
        block: blockOf(header),
      }),
    })
  }
  // These come from the block and not from its trace, so they are found even if the trace is lost.
  for (const { transaction, receipt } of transactions) {
    if (receipt.status === "reverted") continue
    const own = { ...transaction, ...OWN_CALL, to: transaction.to ?? receipt.creates }
    add(routing.transfers, FIRST_TRANSACTION + transaction.position, transaction, own)
  }
  for (const transaction of traced)
    for (const frame of transaction.frames.filter(movesValue))
      add(routing.traces?.transfers, FIRST_TRANSACTION + transaction.position, transaction, frame)
  for (const [i, withdrawal] of withdrawals.entries())
    add(routing.transfers, FIRST_WITHDRAWAL + i, null, { ...withdrawal, via: "withdrawal", from: null, path: [] })
  return events
}

const SUCCEEDED = { status: "success", creates: null } as const

const innerCallEvents = (
  header: Header,
  { frames, ownCalls, ...place }: TracedTransaction,
  routing: TraceRouting,
): ReadonlyArray<SourceEvent> => {
  const equalBefore = counter()
  return frames.flatMap((frame) => {
    // Counted by function and not by input, because different inputs can decode to the same arguments.
    const transaction = { ...frame, ...place, call: ownCalls + equalBefore(frame.to, functionOf(frame)) }
    return routing.calls(transaction, isDelegate(frame), header.number).map(({ shape, interests }) => ({
      cursor: { primary: header.number, secondary: FIRST_TRANSACTION + place.position },
      index: transaction.call,
      interests,
      time: timeOf(header),
      fields: () => callFields(header, { transaction, receipt: SUCCEEDED }, shape, frame),
    }))
  })
}

/** Adds the native transfers and inner calls of `blocks` that come after `after` to their batch. */
export const withTransfersAndInnerCalls = Effect.fnUntraced(function* (
  chain: Chain,
  routing: Routing,
  blocks: ReadonlyArray<Block>,
  after: Cursor,
  batch: SourceBatch,
): Effect.fn.Return<SourceBatch, RpcFailure> {
  const { transfers, traces } = routing
  if (transfers === null && traces === null) return batch
  const headers = blocks.map(({ header, listing }) => ({ ...header, listing }))
  const read = traces === null ? null : yield* readTraces(chain, headers, traces, "emitted")
  const added = blocks
    .filter(({ header }) => isBlock(header))
    .flatMap((block) => {
      const traced = read?.traces.get(block.header.hash)?.transactions ?? []
      const calls = traces === null ? [] : traced.flatMap((one) => innerCallEvents(block.header, one, traces))
      return [...transferEvents(block, traced, routing), ...calls].filter(({ cursor }) => isAfter(cursor, after))
    })
  return {
    ...batch,
    events: [...batch.events, ...added].toSorted((a, b) => compareCursors(a.cursor, b.cursor)),
    skipped: [...(batch.skipped ?? []), ...(read?.skipped ?? [])],
  }
})
