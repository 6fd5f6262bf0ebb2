/**
 * Follows what a balance sends to wallets of its own watch, for as long as its window.
 *
 * Invariants:
 * - A transfer counts only as far as the receiver's balance confirms it.
 * - Whatever leaves a wallet is first taken from what was moved there, however rich the wallet is.
 * - What cannot be read has left.
 */
import { BigInt as BigInts, Effect } from "effect"
import type { Chain, Reading } from "../../reading/chain.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import type { Fork } from "../fork.ts"
import { hasNote, type InternalTransfer, NOTES, writeNote } from "../notes.ts"
import { totalHeld, totalLost, internalTransfersIn } from "./stored.ts"
import { encodeSample } from "../sample.ts"
import { readingsIn, Step, valueIn } from "../step.ts"
import { AT_ONCE } from "../causes/changed-blocks.ts"
import { carryLosses, type WalletStep } from "./carried-losses.ts"
import { type Holding, holdingOf, keyOf } from "../../routing/holdings.ts"
import { WatchWallets, type Payment } from "./wallets.ts"
import { totalOf } from "../causes/outflows.ts"
import { makeSearchRunner, withRetries } from "../causes/searches.ts"
import { type Series, TIMEOUT } from "../causes/trusted.ts"

/**
 * The most internal transfers that are followed for one balance, because each sample stores them. Older ones count as
 * falls.
 */
const MAX_TRANSFERS = 200

/**
 * What went in and out of one wallet between two samples, and how much of that is already assigned to internal
 * transfers.
 */
interface Account {
  readonly gain: bigint
  readonly received: bigint
  readonly toOthers: bigint
  readonly toWallets: bigint
  readonly onward: ReadonlyArray<{ readonly into: string; value: bigint }>
  arrived: bigint
  charged: bigint
}

const timeOf = ({ after }: Step): number => after.block.timestamp ?? 0

const lose = (transfer: InternalTransfer, value: bigint, step: Step): void => {
  if (value === 0n) return
  transfer.left += value
  transfer.leftAt = timeOf(step)
}

/** Removes the amounts that the wallets hold of a transfer, and returns them. */
const takeOut = ({ held }: InternalTransfer): ReadonlyArray<readonly [string, bigint]> => {
  const entries = Object.entries(held)
  for (const [key] of entries) delete held[key]
  return entries
}

/**
 * Returns a function that follows an amount of a transfer through one step. It starts in a wallet, and ends as lost or
 * as held by the wallet that it has reached.
 */
const makeCarrier = (wallets: WatchWallets, own: Holding, step: Step) => {
  const accounts = new Map<string, Account>()
  const isInside = ({ into }: Payment) => into === keyOf(own) || wallets.has(into)
  const accountOf = Effect.fnUntraced(function* (key: string) {
    if (accounts.has(key)) return accounts.get(key)!
    const { gain, received, sent } = yield* wallets.turnoverOf(key, step)
    const onward = sent.filter(isInside).map(({ into, value }) => ({ into, value }))
    const toWallets = totalOf(onward)
    const toOthers = totalOf(sent) - totalOf(onward)
    accounts.set(key, { gain, received, toOthers, toWallets, onward, arrived: 0n, charged: 0n })
    return accounts.get(key)!
  })
  return Effect.fnUntraced(function* (transfer: InternalTransfer, into: string, amount: bigint, isNew: boolean) {
    const parts = [{ key: into, value: amount, arrives: isNew }]
    for (const { key, value, arrives } of parts) {
      if (key === keyOf(own)) continue
      if (!wallets.has(key)) {
        lose(transfer, value, step)
        continue
      }
      const account = yield* accountOf(key)
      if (arrives) account.arrived += value
      // The second amount is what the balance lacks, so it also covers fees, forged logs, and transfers that logged
      // nothing.
      const gone = BigInts.max(
        account.toOthers,
        BigInts.max(account.received, account.arrived) - account.gain - account.toWallets,
      )
      const lost = BigInts.min(value, gone - account.charged)
      account.charged += lost
      lose(transfer, lost, step)
      let rest = value - lost
      for (const payment of account.onward) {
        const passed = BigInts.min(rest, payment.value)
        if (passed > 0n) parts.push({ key: payment.into, value: passed, arrives: true })
        payment.value -= passed
        rest -= passed
      }
      if (rest > 0n) transfer.held[key] = (transfer.held[key] ?? 0n) + rest
    }
  })
}

type Carry = ReturnType<typeof makeCarrier>

/**
 * Finds the internal transfers that a balance made in a step. Payments to strangers explain the fall first, so that a
 * deposit which is passed on cannot cover a theft. If 100 arrive, 100 go to another wallet and 50 are stolen, the fall
 * of 50 is the theft.
 */
const newTransfers = Effect.fnUntraced(function* (wallets: WatchWallets, own: Holding, step: Step, carry: Carry) {
  if (step.fall <= 0n || !(yield* wallets.hasAnotherGained(own, step))) return []
  const sent = (yield* wallets.sentBy(own, step)) ?? []
  const inside = sent.filter(({ to, into }) => wallets.has(into) && !step.trusted.has(to))
  const { block } = step.before
  const balance = valueIn(step.before, step.read, step.request) as bigint
  const transfers: Array<InternalTransfer> = []
  for (const [receiver, payments] of Map.groupBy(inside, ({ to }) => to)) {
    const transfer = { block, balance, time: timeOf(step), receiver, held: {}, left: 0n, leftAt: 0 }
    yield* carry(transfer, payments[0]!.into, totalOf(payments), true)
    transfers.push(transfer)
  }
  const toOthers = totalOf(sent.filter(({ to }) => !step.trusted.has(to))) - totalOf(inside) + totalLost(transfers)
  let unexplainedFall = BigInts.max(0n, step.fall - toOthers - (step.finding(NOTES.trusted) ?? 0n))
  for (const transfer of transfers) {
    for (const [key, value] of takeOut(transfer)) {
      if (unexplainedFall > 0n && value > 0n) transfer.held[key] = BigInts.min(unexplainedFall, value)
      unexplainedFall -= BigInts.min(unexplainedFall, value)
    }
  }
  return transfers
})

/** Returns the steps that end in a monitor's new samples, or none if the monitor watches no balance. */
export const walletStepsOf = ({ history, due }: Series): ReadonlyArray<WalletStep> => {
  const route = due[0]?.route
  const own = route && holdingOf(route)
  const member = due.flatMap(({ complete }) => complete)[0]
  if (!own || member === undefined) return []
  const first = due[0]!.sample.block.number
  const samples = [...history.before(first), ...due.map(({ sample }) => sample)]
  const readings = readingsIn(samples, member.key, route.watched.reads[own.index]!, own.request)
  const windowFrom = samples[0]!.block.number
  return readings.slice(1).flatMap(({ sample, reading }, i) => {
    if (sample.block.number < first) return []
    const step = new Step(route.watched, member, own.index, readings[i]!.reading, reading)
    return [{ route, own, sample, step, windowFrom }]
  })
}

/**
 * Follows the internal transfers of each monitor that belongs to a watch, carries its losses along, and stores both
 * with its new samples. It fails in an outage or after a reorg, so that those cause no false alarm.
 */
export const followInternalTransfers = (
  chain: Chain,
  fork: Fork,
  routes: ReadonlyArray<StateRoute>,
  all: ReadonlyArray<Series>,
): Reading<void> => {
  const walletsOf = WatchWallets.among(chain, fork, routes)
  const attempt = makeSearchRunner(TIMEOUT)

  const follow = Effect.fnUntraced(function* ({ watched, custody }: StateRoute, own: Holding, step: Step) {
    const since = (step.before.block.timestamp ?? 0) - watched.window!
    const carriedOver = () =>
      internalTransfersIn(step.before, step.request, step.trusted).filter(
        ({ time, leftAt }) => Math.max(time + (watched.longWindow ?? 0), leftAt) > since,
      )
    const isFollowed = ({ time }: InternalTransfer) => time > since
    const search = Effect.gen(function* () {
      const wallets = walletsOf(custody?.()?.watch, own.asset)
      const transfers = carriedOver()
      const carry = makeCarrier(wallets, own, step)
      for (const transfer of transfers.filter(isFollowed))
        for (const [key, value] of takeOut(transfer)) yield* carry(transfer, key, value, false)
      return [...transfers, ...(yield* newTransfers(wallets, own, step, carry))]
    })
    let transfers = yield* attempt(withRetries(search))
    if (transfers === null) {
      yield* fork.verify
      transfers = carriedOver()
      for (const transfer of transfers.filter(isFollowed))
        for (const [, value] of takeOut(transfer)) lose(transfer, value, step)
    }
    return transfers.filter((transfer) => totalHeld([transfer]) + transfer.left > 0n).slice(-MAX_TRANSFERS)
  })

  const followAll = Effect.fnUntraced(function* (steps: ReadonlyArray<WalletStep>) {
    for (const { route, own, sample, step } of steps) {
      const hasEarlier = internalTransfersIn(step.before, own.request, step.trusted).length > 0
      const subject = { request: own.request.key }
      if (hasNote(step.after, NOTES.transfers, subject) || !(hasEarlier || (step.fall > 0n && route.custody?.())))
        continue
      writeNote(step.after, NOTES.transfers, subject, yield* follow(route, own, step))
      yield* chain.answers.put([encodeSample(sample)])
    }
  })

  return Effect.gen(function* () {
    const byMonitor = all.map(walletStepsOf)
    yield* Effect.forEach(byMonitor, followAll, { ...AT_ONCE, discard: true })
    const ofWatches = byMonitor.flat().filter(({ route }) => route.custody?.() !== undefined)
    const byAsset = Map.groupBy(ofWatches, ({ route, own }) => walletsOf(route.custody?.()?.watch, own.asset))
    for (const [wallets, steps] of byAsset) yield* carryLosses(chain, fork, wallets, steps)
  })
}
