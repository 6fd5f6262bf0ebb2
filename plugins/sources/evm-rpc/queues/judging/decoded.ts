/*
 * Judges a call by its decoded content alone. This is all that is known if it cannot be run, and a contract that behaves
 * well only while it is run ahead of time cannot lower it.
 */
import { COIN, keyOf } from "../../routing/holdings.ts"
import { effectOf } from "../../standards/effects.ts"
import { proxyAdmin } from "../../standards/proxy-admin.ts"
import type { ContractCall } from "../../wire/calls/announced.ts"
import { type Arguments, byFunction, readArguments } from "../../wire/calls/arguments.ts"
import { ZERO_ADDRESS } from "../../wire/values.ts"
import type { FundsGuard, Guarded } from "./guarded.ts"
import {
  type Answers,
  arrivalOf,
  byPayer,
  judgePayment,
  makeSpared,
  type Payment,
  totalOf,
  withReceiver,
} from "./losses.ts"
import type { Unpacked } from "../safe-libraries.ts"
import { type Finding, finding } from "../../selectors/verdict.ts"
import type { QueueBlock } from "../waiting-call.ts"

/** The contract that makes a call. The calls inside a `multicall` keep their sender. */
export const senderOf = ({ through, to }: ContractCall, executor: string): string =>
  through === null || through === to ? executor : through

/** The functions with which a proxy's admin changes the proxy that is their first argument. */
const byProxyAdmin = byFunction({ ...proxyAdmin.functions?.upgrade, ...proxyAdmin.functions?.control })

/** Finds the calls that change control or code, and the delegate calls whose code could. */
export const changesIn = (
  { calls, foreign }: Unpacked,
  executor: string,
  { hasControlOf, trustedCode }: Guarded,
): ReadonlyArray<Finding> => [
  ...foreign.flatMap(({ to, through }) => {
    const address = through ?? executor
    const isHarmful = hasControlOf(address) && !trustedCode.has(to)
    return isHarmful ? [finding({ kind: "delegate", found_by: "decoding", address, to })] : []
  }),
  ...calls.flatMap(({ via, to, input }) => {
    const [signature, effect] = (via === "call" && effectOf(input)) || []
    if (effect?.kind !== "control" && effect?.kind !== "upgrade") return []
    const address = byProxyAdmin(input) ? readArguments(input.slice(10), (args) => args.address(0)) : to
    if (address === undefined || !hasControlOf(address)) return []
    return [finding({ kind: effect.kind, found_by: "decoding", address, name: signature!.split("(")[0]! })]
  }),
]

type ReadPayment = (args: Arguments, asset: string, from: string) => Payment

const toFirst: ReadPayment = (args, asset, from) => ({ asset, from, to: args.address(0), value: args.integer(1) })
const burnt: ReadPayment = (args, asset, from) => ({ asset, from, to: ZERO_ADDRESS, value: args.integer(0) })

const transferOf = byFunction<ReadPayment>({
  "transfer(address,uint256)": toFirst,
  "transferAndCall(address,uint256)": toFirst,
  "transferAndCall(address,uint256,bytes)": toFirst,
  "transferFrom(address,address,uint256)": (args, asset) => {
    return { asset, from: args.address(0), to: args.address(1), value: args.integer(2) }
  },
  "burn(uint256)": burnt,
})

const approvalOf = byFunction<ReadPayment>({
  "approve(address,uint256)": toFirst,
  "increaseAllowance(address,uint256)": toFirst,
  // Permit2 takes the token as an argument.
  "approve(address,address,uint160,uint48)": (args, _, from) => {
    return { asset: args.address(0), from, to: args.address(1), value: args.integer(2, 160) }
  },
})

/** The functions of Safe's CreateCall. Their first argument is the coin that the new contract gets. */
const creationOf = byFunction({ "performCreate(uint256,bytes)": true, "performCreate2(uint256,bytes,bytes32)": true })

/** What the calls pay, and what they allow others to take later. */
export interface Spending {
  readonly payments: ReadonlyArray<Payment>
  readonly approvals: ReadonlyArray<Payment>
}

/**
 * Finds what the calls spend. An approval counts as a payment if a later call goes to its spender, because the spender can
 * then take the whole amount before the transaction ends.
 */
export const spendingOf = ({ calls }: Unpacked, executor: string): Spending => {
  const spending = { payments: [] as Array<Payment>, approvals: [] as Array<Payment> }
  const lastCalled = new Map(calls.map(({ to }, i) => [to, i]))
  for (const [i, call] of calls.entries()) {
    const { via, to, value, input } = call
    if (via === "delegatecall") {
      const endowment = creationOf(input) && readArguments(input.slice(10), (args) => args.integer(0))
      if (endowment) spending.payments.push({ asset: COIN, from: call.through ?? executor, to, value: endowment })
      continue
    }
    const from = senderOf(call, executor)
    const read = (reader: ReadPayment | undefined) =>
      reader && readArguments(input.slice(10), (args) => reader(args, to, from))
    const transfer = read(transferOf(input)?.[1])
    const approval = read(approvalOf(input)?.[1])
    spending.payments.push({ asset: COIN, from, to, value }, ...(transfer ? [transfer] : []))
    if (approval) spending[(lastCalled.get(approval.to) ?? -1) > i ? "payments" : "approvals"].push(approval)
  }
  return spending
}

/** The monitors of the holdings from which something is spent. */
export const spendersIn = ({ payments, approvals }: Spending, { funds }: Guarded): ReadonlyArray<FundsGuard> => {
  const payers = byPayer([...payments, ...approvals])
  return funds.filter(({ holding }) => holding !== null && payers.has(keyOf(holding)))
}

/** The state by which payments are judged. */
export interface Balances {
  readonly block: QueueBlock
  readonly answers: Answers
  /** The chain's wrapped coin, if it is known. */
  readonly wrapped: string | undefined
}

/**
 * Judges the sum of each holding's payments. What a holding receives is not deducted, because a decoded call can claim to
 * pay without doing so.
 */
const lossesBy = (payments: ReadonlyArray<Payment>, guarded: Guarded, { block, answers, wrapped }: Balances) => {
  const sent = byPayer(payments)
  const received = Map.groupBy([...sent.values()].flat(), (payment) => arrivalOf(payment, wrapped))
  const sumIn = (all: typeof sent, { holding }: FundsGuard) => totalOf(all.get(keyOf(holding!)) ?? [])
  const sparedOf = makeSpared(guarded, wrapped, (guard) => sumIn(received, guard) - sumIn(sent, guard))
  return guarded.funds.flatMap((guard) => {
    const own = guard.holding && sent.get(keyOf(guard.holding))
    if (!own) return []
    const { lost, receivers } = sparedOf(guard, own)
    if (lost === 0n) return []
    const loss = judgePayment(guard, lost, block, answers)
    return loss === null ? [] : [{ loss, receivers }]
  })
}

/** Finds the losses of a call, and its approvals that could drain a holding. Running an approval does not page. */
export const lossesIn = (spending: Spending, guarded: Guarded, balances: Balances): ReadonlyArray<Finding> => [
  ...lossesBy(spending.payments, guarded, balances).map(({ loss, receivers }) => withReceiver(loss, receivers)),
  ...lossesBy(spending.approvals, guarded, balances).flatMap(({ loss, receivers }): ReadonlyArray<Finding> =>
    loss.harmful ? [{ ...withReceiver(loss, receivers), kind: "approval", harmful: false }] : [],
  ),
]
