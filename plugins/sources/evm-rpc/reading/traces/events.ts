import { crc32 } from "node:zlib"
import { Effect } from "effect"
import type { Cursor, Skipped, SourceBatch, SourceEvent, SourceRefused } from "../../../../../core/plugin/index.ts"
import { compareCursors, isAfter } from "../../../../../core/plugin/index.ts"
import { timeOf } from "../../routing/log-events.ts"
import type { Routing } from "../../routing/routing.ts"
import type { TraceRouting, Transfer, TransferRouting } from "../../routing/trace-routing.ts"
import type { RpcFailure } from "../../rpc/errors.ts"
import {
  asTransaction,
  type BlockTrace,
  functionOf,
  interestsIn,
  isWanted,
  type TracedTransaction,
} from "./parsing/block-trace.ts"
import { isDelegate, movesValue } from "./parsing/frames.ts"
import type { Header } from "../../wire/header.ts"
import { counter, paymentAt } from "../../wire/payments.ts"
import type { Transaction } from "../../wire/transactions.ts"
import { blockOf, callFields, FIRST_TRANSACTION, type CallSite, OWN_CALL, transactionFields } from "../block-events.ts"
import type { Block } from "../blocks.ts"
import type { Chain } from "../chain.ts"
import { isBlock } from "../gaps.ts"
import { readTraces, THEN } from "./reads.ts"
import { type Receivers, receiversIn } from "./receivers.ts"

/** The cursor's `secondary` for withdrawal 0. */
const FIRST_WITHDRAWAL = 2 ** 29

const transferEvents = (
  chainId: number,
  { header, withdrawals = [] }: Block,
  receivers: Receivers,
  traced: ReadonlyArray<TracedTransaction>,
  routing: Routing,
): ReadonlyArray<SourceEvent> => {
  const events: Array<SourceEvent> = []
  const equalBefore = counter()
  const add = (
    wanted: TransferRouting | null | undefined,
    secondary: number,
    transaction: Pick<Transaction, "hash" | "index"> | null,
    { via, from, to, value, path }: Transfer & CallSite,
  ) => {
    const interests = wanted?.interests({ from, to, value }, header.number) ?? []
    if (interests.length === 0) return
    const before = equalBefore(transaction && secondary, from, to, value)
    events.push({
      cursor: { primary: header.number, secondary },
      // Each withdrawal has a cursor of its own.
      index: transaction === null ? 0 : before,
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
        get payment() {
          const place = { chainId, blockHash: header.hash, transaction: transaction?.hash ?? null, equalBefore: before }
          return paymentAt({ asset: null, from, to: to!, amount: value! }, place)
        },
      }),
    })
  }
  // These come from the block and not from its trace, so they are found even if the trace is lost.
  for (const [transaction, to] of receivers)
    add(routing.transfers, FIRST_TRANSACTION + transaction.position, transaction, { ...transaction, ...OWN_CALL, to })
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

/** More equal calls than one trace can hold. */
const EQUAL_CALLS = 2 ** 20

/**
 * Inner calls as transactions. They share the identity of their transaction, so the index tells them apart. It comes
 * from their content, because a position would name another call at a node that leaves some out.
 */
const innerTransactionEvents = (
  header: Header,
  traced: TracedTransaction,
  { transactions }: TraceRouting,
): ReadonlyArray<SourceEvent> => {
  if (transactions === null) return []
  const equalBefore = counter()
  return traced.frames.flatMap((frame) => {
    const transaction = asTransaction(traced, frame)
    const content = crc32([frame.from, frame.to, transaction.value, functionOf(frame)].join())
    const index = (1 + content) * EQUAL_CALLS + equalBefore(content)
    const interests = transactions.routes(transaction, header.number)?.interests ?? []
    if (interests.length === 0) return []
    const receipt = { ...SUCCEEDED, creates: transaction.creates ?? null }
    return {
      cursor: { primary: header.number, secondary: FIRST_TRANSACTION + traced.position },
      index,
      interests,
      time: timeOf(header),
      fields: () => transactionFields(header, { transaction, receipt }, frame),
    }
  })
}

/** The transactions after `after` with a frame that an interest wants, unless their receipts deny that they succeeded. */
const matchedTransactions = Effect.fnUntraced(function* (
  chain: Chain,
  routing: TraceRouting,
  blocks: ReadonlyArray<Block>,
  traces: ReadonlyMap<string, BlockTrace>,
  after: Cursor,
) {
  const found = blocks.map(({ header, transactions }) => {
    const matched = (traces.get(header.hash)?.transactions ?? []).filter(
      (one) =>
        isAfter({ primary: header.number, secondary: FIRST_TRANSACTION + one.position }, after) &&
        isWanted(routing, header.number, one),
    )
    const known = new Map(transactions.map(({ transaction, receipt }) => [transaction.hash, receipt]))
    return { header, matched, known, transactions: matched.filter(({ hash }) => !known.has(hash)) }
  })
  const asked = found.filter(({ transactions }) => transactions.length > 0)
  const receipts = asked.length === 0 ? null : yield* chain.receiptsOf(asked)
  return new Map(
    found.map(({ header, matched, known }) => [
      header.hash,
      matched.filter((one) => {
        const receipt = known.get(one.hash) ?? receipts!.get(one)
        return receipt !== undefined && receipt.status !== "reverted"
      }),
    ]),
  )
})

const UNTRACED = `no node traced one of the transactions (the log names it), so its calls and transfers by contracts are missing; add another node with traces ${THEN}`
const UNPROVEN = `a trace has a payment or call that nodes are known to show wrongly (the log names its transaction), and no node could prove it, so it was left out; add a node with callTracer and prestateTracer ${THEN}`

/** Reports what is left out of a block that was traced: once for each interest. */
const skippedIn = Effect.fnUntraced(function* (
  routing: TraceRouting,
  { number }: Header,
  { untraced = {}, functions }: BlockTrace,
  matched: ReadonlyArray<TracedTransaction>,
) {
  const reasons = new Map<string, string>()
  for (const one of matched) {
    const interests = one.frames.flatMap((frame) => (frame.isDoubtful ? interestsIn(routing, number, one, frame) : []))
    for (const interest of interests) reasons.set(interest, UNPROVEN)
    if (interests.length > 0)
      yield* Effect.logWarning(`skipped an unproven payment or call of transaction ${one.hash} in block ${number}`)
  }
  for (const [hash, why] of Object.entries(untraced)) {
    for (const interest of routing.needs.keys()) reasons.set(interest, UNTRACED)
    yield* Effect.logWarning(`skipped the inner calls of transaction ${hash} in block ${number}: ${why}`)
  }
  // For the other interests, the whole block is reported.
  return [...reasons]
    .filter(([interest]) => routing.needs.get(interest)!.every((one) => functions.includes(one)))
    .map(([interest, reason]): Skipped => ({ interest, from: number, to: number, count: 1, reason }))
})

/** Adds the native transfers and inner calls of `blocks` that come after `after` to their batch. */
export const withTransfersAndInnerCalls = Effect.fnUntraced(function* (
  chain: Chain,
  routing: Routing,
  blocks: ReadonlyArray<Block>,
  after: Cursor,
  batch: SourceBatch,
): Effect.fn.Return<SourceBatch, RpcFailure | SourceRefused> {
  const { transfers, traces } = routing
  if (transfers === null && traces === null) return batch
  const headers = blocks.map(({ header, listing }) => ({ ...header, listing }))
  const read = traces === null ? null : yield* readTraces(chain, headers, traces, "emitted")
  const matched = traces && read && (yield* matchedTransactions(chain, traces, blocks, read.traces, after))
  const added: Array<ReadonlyArray<SourceEvent>> = []
  const skipped = [batch.skipped ?? [], read?.skipped ?? []]
  for (const block of blocks.filter(({ header }) => isBlock(header))) {
    const { header } = block
    const wanted = matched?.get(header.hash) ?? []
    const traced = wanted.map((one) => ({ ...one, frames: one.frames.filter(({ isDoubtful }) => !isDoubtful) }))
    const calls =
      traces === null
        ? []
        : traced.flatMap((one) => [
            ...innerCallEvents(header, one, traces),
            ...innerTransactionEvents(header, one, traces),
          ])
    const trace = read?.traces.get(header.hash)
    const { receivers, unproven } = yield* receiversIn(chain, block, transfers, trace)
    const events = [...transferEvents(chain.chainId, block, receivers, traced, routing), ...calls]
    added.push(events.filter(({ cursor }) => isAfter(cursor, after)))
    const untraced = traces === null || trace === undefined ? [] : yield* skippedIn(traces, header, trace, wanted)
    const isNew = ({ interest }: Skipped) =>
      ![...untraced, ...(read?.skipped ?? [])].some((one) => one.interest === interest && one.from === header.number)
    skipped.push(untraced, unproven.filter(isNew))
    yield* Effect.yieldNow
  }
  return {
    ...batch,
    events: [...batch.events, ...added.flat()].toSorted((a, b) => compareCursors(a.cursor, b.cursor)),
    skipped: skipped.flat(),
  }
})
