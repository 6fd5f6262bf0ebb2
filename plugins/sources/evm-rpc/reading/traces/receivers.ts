// On ZKsync, a transaction only asks its sender's account for a payment, and a deployment pays through the deployer.
import { Effect } from "effect"
import type { Skipped } from "../../../../../core/plugin/index.ts"
import type { TransferRouting } from "../../routing/trace-routing.ts"
import { type BlockTrace, isComplete } from "./parsing/block-trace.ts"
import { isBusy } from "./parsing/refusals.ts"
import { DEPLOYER, hasOpenReceiver, type Transaction } from "../../wire/transactions.ts"
import type { Block, WantedTransaction } from "../blocks.ts"
import type { Chain } from "../chain.ts"
import { THEN } from "./reads.ts"

/** The transactions whose own value was paid, and to whom. */
export type Receivers = Map<Transaction, string>

/** Who got a transaction's own value: null if nobody did, undefined if that is unknown. */
type Receiver = string | null | undefined

/** The receiver if the transaction did what it says. */
const claimedReceiver = ({ transaction: { to }, receipt }: WantedTransaction): string | null =>
  to === null || to === DEPLOYER ? (receipt.creates ?? to) : to

const byLogs = ({ transaction: { from, to, value }, receipt: { payments } }: WantedTransaction): Receiver => {
  if (payments === undefined) return undefined
  const paid = to ?? DEPLOYER
  const at = payments.findIndex((one) => one.from === from && one.to === paid && one.value === value)
  if (at === -1) return null
  const next = payments[at + 1]
  return paid === DEPLOYER && next?.from === paid && next.value === value ? next.to : paid
}

const byTrace = ({ transaction }: WantedTransaction, trace: BlockTrace | undefined): Receiver =>
  hasOpenReceiver(transaction) ? trace?.transactions.find(({ hash }) => hash === transaction.hash)?.receiver : undefined

/**
 * Whether a transaction's sender has no code, and so does what its transaction says. An account cannot lose its code,
 * so the head tells.
 */
const hasNoCode = ({ nodes }: Chain, { from }: Transaction) =>
  nodes
    .use(({ client }) =>
      Effect.catchIf(
        client.call({ method: "eth_getCode", params: [from, "latest"] }),
        (failure) => !isBusy(failure) && failure.kind !== "unreachable",
        () => Effect.succeed(null),
      ),
    )
    .pipe(Effect.map((code) => code === "0x"))

const UNPROVEN = `an account with code may have ignored the payment that its transaction asks for (the log names it), and neither logs nor traces tell, so it was left out; add a node with traces ${THEN}`

/**
 * Finds who got the own values of a block's transactions, and reports those that stay unknown. Only a match whose
 * receipt lacks the base token's logs costs requests.
 */
export const receiversIn = Effect.fnUntraced(function* (
  chain: Chain,
  { header, transactions }: Block,
  routing: TransferRouting | null,
  trace: BlockTrace | undefined,
) {
  const { number } = header
  const request = { header, functions: new Set<string>(), routing: null, isEnough: isComplete }
  const tracedNow = yield* chain.tracer.trace(request).pipe(
    Effect.map((other) => (typeof other === "string" ? undefined : other)),
    Effect.orElseSucceed(() => undefined),
    Effect.cached,
  )
  const receivers: Receivers = new Map()
  const unproven = new Set<string>()
  for (const one of transactions.filter(({ receipt }) => receipt.status !== "reverted")) {
    const { transaction } = one
    const claimed = claimedReceiver(one)
    const traced = byTrace(one, trace)
    let receiver: Receiver = traced ?? (transaction.isRequest ? byLogs(one) : claimed)
    if (receiver === undefined && traced !== null) {
      const interests = routing?.interests({ ...transaction, to: claimed }, number) ?? []
      if (interests.length === 0) continue
      receiver = byTrace(one, yield* tracedNow)
      if (receiver === undefined && (yield* hasNoCode(chain, transaction))) receiver = claimed
      if (receiver === undefined) {
        for (const interest of interests) unproven.add(interest)
        yield* Effect.logWarning(`skipped the unproven payment of transaction ${transaction.hash} in block ${number}`)
      }
    }
    if (typeof receiver === "string") receivers.set(transaction, receiver)
  }
  const skip = (interest: string): Skipped => ({ interest, from: number, to: number, count: 1, reason: UNPROVEN })
  return { receivers, unproven: [...unproven].map(skip) }
})
