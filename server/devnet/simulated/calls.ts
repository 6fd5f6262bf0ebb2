import { SENDER, transactionHash, transactionsOf } from "./transactions.ts"
import type { CallSpec, TransactionSpec } from "./pool.ts"
import type { ChainView } from "./view.ts"

/** A call with all its defaults. */
export interface CallTree extends Required<Omit<CallSpec, "calls" | "value">> {
  readonly from: string
  readonly value: bigint
  readonly path: ReadonlyArray<number>
  readonly calls: ReadonlyArray<CallTree>
}

const treeOf = (spec: CallSpec, from: string, callerValue: bigint, path: ReadonlyArray<number>): CallTree => {
  const { type = "CALL", to, input = "0x", reverts = false } = spec
  const value = type === "DELEGATECALL" ? callerValue : BigInt(spec.value ?? 0)
  const runsAs = type === "DELEGATECALL" || type === "CALLCODE" ? from : to
  const calls = (spec.calls ?? []).map((call, i) => treeOf(call, runsAs, value, [...path, i]))
  return { type, from, to, value, input, reverts, path, calls }
}

/** The root call of a transaction. */
export const callTreeOf = (spec: TransactionSpec): CallTree => {
  const { from = SENDER, to, creates = from, status } = spec
  const type = to === null ? "CREATE" : "CALL"
  return treeOf({ ...spec, type, to: to ?? creates, reverts: status === "reverted" }, from, 0n, [])
}

/** A call or withdrawal that took effect. A withdrawal has no sender and no transaction. */
export interface PlacedCall extends Pick<CallTree, "to" | "value" | "input" | "path"> {
  readonly type: CallTree["type"] | "WITHDRAWAL"
  readonly from: string | null
  readonly block: number
  readonly hash: string
  readonly transaction: string | null
  /** The index of its transaction, or of the withdrawal. */
  readonly index: number
}

const effective = (call: CallTree): ReadonlyArray<CallTree> =>
  call.reverts ? [] : [call, ...call.calls.flatMap(effective)]

/** What took effect in blocks `from` to `to`, in chain order. A transaction's own call has an empty path. */
export const canonicalCalls = (chain: ChainView, from = 0, to = chain.head.number): ReadonlyArray<PlacedCall> =>
  chain.fromGenesis.slice(from, to + 1).flatMap((block) => {
    const place = { block: block.number, hash: block.hash }
    const calls = transactionsOf(block).flatMap((spec, index) =>
      effective(callTreeOf(spec)).map((call) => ({
        ...call,
        ...place,
        index,
        transaction: transactionHash(block, index),
      })),
    )
    const withdrawals = (block.withdrawals ?? []).map(({ to, gwei }, index): PlacedCall => {
      const value = BigInt(gwei) * 10n ** 9n
      return { ...place, type: "WITHDRAWAL", from: null, to, value, input: "0x", path: [], transaction: null, index }
    })
    return [...calls, ...withdrawals]
  })

const MOVING = new Set<PlacedCall["type"]>(["CALL", "CREATE", "CREATE2", "SELFDESTRUCT", "WITHDRAWAL"])

const isPayment = ({ type, from, to, value }: Pick<PlacedCall, "type" | "from" | "to" | "value">): boolean =>
  MOVING.has(type) && value > 0n && from !== to

/** The payments of a call and of those inside it that took effect. */
export const paymentsOf = (root: CallTree): ReadonlyArray<CallTree> => effective(root).filter(isPayment)

/** The native transfers of blocks `from` to `to` in chain order: what a correct watcher must see. */
export const canonicalTransfers = (chain: ChainView, from?: number, to?: number): ReadonlyArray<PlacedCall> =>
  canonicalCalls(chain, from, to).filter(isPayment)
