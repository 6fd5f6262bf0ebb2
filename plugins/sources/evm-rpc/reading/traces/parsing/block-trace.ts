import { Schema } from "effect"
import { ALL_CALLS, type TraceRouting } from "../../../routing/trace-routing.ts"
import { BOOTLOADER } from "../../../wire/coin-logs.ts"
import {
  DEPLOYER,
  hasOpenReceiver,
  type RoutedCall,
  SELECTOR_LENGTH,
  type Transaction,
} from "../../../wire/transactions.ts"
import { standardFrames } from "./chain-quirks.ts"
import { isDoubtfulPayment, Sums, sumsOf, withoutCopies } from "./ambiguous-payments.ts"
import { type Calls, Frame, isDelegate, movesValue } from "./frames.ts"

const TracedTransaction = Schema.Struct({
  hash: Schema.String,
  index: Schema.Int,
  position: Schema.Int,
  /** How many calls the transaction makes itself: one, unless it is a batch. */
  ownCalls: Schema.Int,
  frames: Schema.Array(Frame),
  /** Who got the transaction's own value; null if nobody did. Present if its `to` does not tell. */
  receiver: Schema.optionalKey(Schema.NullOr(Schema.String)),
  /** The sums of the other payments of those who make or get a doubtful payment. Present only while there is one. */
  sums: Schema.optionalKey(Sums),
})
export type TracedTransaction = typeof TracedTransaction.Type

/**
 * What is kept of a block's trace: all inner transfers, and the inner calls of `functions` or `ALL_CALLS`. Only
 * `omitted` depends on addresses, so the rest stays valid when lists, factories or filters change.
 */
export const BlockTrace = Schema.Struct({
  functions: Schema.Array(Schema.String),
  transactions: Schema.Array(TracedTransaction),
  /** By hash: why a transaction has no trace. */
  untraced: Schema.optionalKey(Schema.Record(Schema.String, Schema.String)),
  /** By caller: the receivers of the calls that `ALL_CALLS` asked for, but no interest wanted. */
  omitted: Schema.optionalKey(Schema.Record(Schema.String, Schema.Array(Schema.String))),
})
export type BlockTrace = typeof BlockTrace.Type

export const isComplete = ({ untraced = {} }: BlockTrace): boolean => Object.keys(untraced).length === 0

export const hasDoubts = ({ frames }: TracedTransaction): boolean =>
  frames.some(({ isDoubtful }) => isDoubtful === true)

/** Takes from `other` the transactions that only it has traced, or without doubts. Both keep the same functions. */
export const mergeTraces = (known: BlockTrace | null, other: BlockTrace): BlockTrace => {
  if (known === null) return other
  const { transactions, untraced = {} } = known
  const lacking = other.untraced ?? {}
  const unsure = new Set(other.transactions.filter(hasDoubts).map(({ hash }) => hash))
  const cleared = transactions.filter((one) => hasDoubts(one) && !unsure.has(one.hash) && !(one.hash in lacking))
  const taken = new Set([...Object.keys(untraced), ...cleared.map(({ hash }) => hash)])
  return {
    ...known,
    transactions: [
      ...transactions.filter(({ hash }) => !taken.has(hash)),
      ...other.transactions.filter(({ hash }) => taken.has(hash)),
    ].toSorted((a, b) => a.position - b.position),
    untraced: Object.fromEntries(Object.entries(untraced).filter(([hash]) => hash in lacking)),
  }
}

export const functionOf = ({ input }: Pick<Frame, "input">): string => input.slice(0, SELECTOR_LENGTH).toLowerCase()

/** Ethereum's precompiled contracts. They have no functions, but are used to hash or copy the input of real calls. */
const PRECOMPILED = /^0x0{37}(?:00[1-9a-f]|01[01]|100)$/

/** Whether the root of the trace is the transaction's own call, and not a system call around it. */
const isOwnRoot = (own: ReadonlyArray<Transaction>, root: Calls): boolean => {
  const { from, to } = own[0]!
  // A creation names no receiver, so only its sender tells it from a system call.
  return own.length === 1 && (to === null ? from === null || (root.from ?? from) === from : to === root.to)
}

/**
 * The frames of a transaction without its own calls. Some chains run a transaction's own calls inside a system call.
 * They must not count a second time.
 */
const innerFrames = (
  own: ReadonlyArray<Transaction>,
  root: Calls,
  frames: ReadonlyArray<Frame>,
): Pick<TracedTransaction, "frames" | "receiver"> => {
  const isOpen = hasOpenReceiver(own[0]!)
  if (isOwnRoot(own, root)) return { frames, ...(isOpen && { receiver: root.to }) }
  const inner = [...frames]
  let receiver: string | null = null
  for (const call of own) {
    const isPaid = (frame: Frame) => frame.from === call.from && frame.value === (call.value ?? 0n)
    const isCreation = (frame: Frame) => isPaid(frame) && frame.via === "create"
    const at = inner.findIndex((frame) =>
      call.to === null
        ? isCreation(frame)
        : isPaid(frame) && frame.to === call.to && functionOf(frame) === functionOf(call),
    )
    const [made] = at === -1 ? [] : inner.splice(at, 1)
    if (made !== undefined && movesValue(made)) receiver = made.to
    else if (isOpen) {
      // The account made the payment with another input, or the deployer passed it on.
      const other = inner.findIndex((frame) =>
        call.to === DEPLOYER ? isCreation(frame) : isPaid(frame) && frame.to === call.to && movesValue(frame),
      )
      if (other === -1) continue
      inner[other] = { ...inner[other]!, isCounted: true }
      receiver = inner[other].to
    }
  }
  return { frames: inner, ...(isOpen && { receiver }) }
}

/** The transaction's own calls as transfers. Only the trace names the receiver of a creation. */
const ownTransfers = (own: ReadonlyArray<Transaction>, root: Calls) =>
  own.map(({ from, to, value }) => ({ from, to: to ?? (own.length === 1 ? root.to : null), value }))

const withSums = (own: ReadonlyArray<Transaction>, root: Calls, frames: ReadonlyArray<Frame>) =>
  frames.some(isDoubtfulPayment) ? { sums: sumsOf(ownTransfers(own, root), frames) } : {}

/**
 * Reduces a transaction's trace to what is stored: the frames that move value, and the calls of `functions`. `own` has
 * the transaction's entries in its block.
 */
export const toTracedTransaction = (
  own: ReadonlyArray<Transaction>,
  calls: Calls,
  functions: ReadonlySet<string>,
  chainId: number | null,
): TracedTransaction => {
  const { hash, index, position, from, value } = own[0]!
  const all = withoutCopies({ from, to: calls.to, value }, standardFrames(calls, chainId))
  const { frames: inner, ...paid } = innerFrames(own, calls, all)
  const frames = inner.flatMap((frame) => {
    const isWatched = functions.has(functionOf(frame)) || (functions.has(ALL_CALLS) && frame.via !== "selfdestruct")
    if (isWatched && !PRECOMPILED.test(frame.to)) return [frame]
    return movesValue(frame) ? [{ ...frame, input: "0x" }] : []
  })
  return { hash, index, position, ownCalls: own.length, frames, ...paid, ...withSums(own, calls, inner) }
}

/**
 * Checks a transaction that release b9a265bb stored unchecked, as far as its kept frames allow. Those of ZKsync are
 * all doubtful, because they include reverted calls.
 */
export const checkedLater = (
  own: ReadonlyArray<Transaction>,
  stored: TracedTransaction,
  chainId: number | null,
): TracedTransaction => {
  const { from = null, to = null, value = null, input = "0x" } = own.length === 1 ? own[0]! : {}
  const calls = { from, to, input, isReverted: false, frames: stored.frames }
  const checked = withoutCopies({ from, to, value }, standardFrames(calls, chainId))
  const paysFee = stored.frames.some((frame) => frame.to === BOOTLOADER && frame.path.length > 1)
  const frames = paysFee ? checked.map((frame): Frame => ({ ...frame, isDoubtful: true })) : checked
  return { ...stored, frames, ...(own.length > 0 && withSums(own, calls, frames)) }
}

/** A frame in the form of a transaction: a creation has no receiver, and a delegate call moves nothing. */
export const asTransaction = ({ hash, index, position }: TracedTransaction, frame: Frame): RoutedCall => ({
  hash,
  index,
  position,
  call: 0,
  from: frame.from,
  to: frame.via === "create" ? null : frame.to,
  creates: frame.via === "create" ? frame.to : null,
  value: isDelegate(frame) || frame.via === "staticcall" ? 0n : frame.value,
  input: frame.input,
})

/** The interests that want a frame, as a transfer, a call or a transaction. */
export const interestsIn = (
  routing: TraceRouting,
  block: number,
  traced: TracedTransaction,
  frame: Frame,
): ReadonlyArray<string> => [
  ...(movesValue(frame) ? routing.transfers.interests(frame, block) : []),
  ...routing
    .calls(
      { ...frame, hash: traced.hash, index: traced.index, position: traced.position, call: 0 },
      isDelegate(frame),
      block,
    )
    .flatMap(({ interests }) => interests),
  ...(routing.transactions?.routes(asTransaction(traced, frame), block)?.interests ?? []),
]

/** Whether an interest wants one of the transaction's frames for which `holds` is true. */
export const isWanted = (
  routing: TraceRouting,
  block: number,
  transaction: TracedTransaction,
  holds: (frame: Frame) => boolean = () => true,
): boolean =>
  transaction.frames.some((frame) => holds(frame) && interestsIn(routing, block, transaction, frame).length > 0)
