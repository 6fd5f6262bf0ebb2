/**
 * Lets the losses of `long_window` move with the funds from one wallet of a watch to another. Without that, a thief
 * could start afresh after each small theft by moving the rest.
 *
 * Wallet A holds 1,000 and loses 190. It then moves the other 810 to wallet B, which takes over the loss of 190. When B
 * loses 310 within the day, half of the 1,000 is gone, and B's monitor sees that. Had A moved only a third of the 810, B
 * would have taken over a third of the loss.
 *
 * A loss also moves back to a wallet that refills another. If a rich treasury replaces the 150 that a small wallet has
 * paid out, the treasury takes over nearly all of that loss. So regular payments from the small wallet do not add up to
 * an alarm, unless they take half of what both wallets had.
 *
 * Invariants:
 * - An internal transfer neither adds to the losses of a watch nor makes up for any. A deposit from outside does make up
 *   for them, as it does in a single wallet.
 * - Each handover is taken once. The sender stores it, so the receiver's samples may be read earlier or later.
 */
import { BigInt as BigInts, Effect, Record } from "effect"
import type { StoredAnswer } from "../../../../../core/plugin/index.ts"
import { carryPeaks } from "../../../../shared/extremes.ts"
import type { Chain } from "../../reading/chain.ts"
import type { StateRoute } from "../../routing/state-route.ts"
import { ANSWERS, type Loss, type Share } from "../../stored.ts"
import type { Fork } from "../fork.ts"
import { type CarriedLosses, NOTES, writeNote } from "../notes.ts"
import { encodeSample, type Sample } from "../sample.ts"
import { type Step, valueIn } from "../step.ts"
import { carriedLossesIn, internalTransfersIn, totalHeld } from "./stored.ts"
import { type Holding, keyOf } from "../../routing/holdings.ts"
import type { WatchWallets } from "./wallets.ts"

/** A step of a wallet's balance, with the new sample in which it ends. */
export interface WalletStep {
  readonly route: StateRoute
  readonly own: Holding
  readonly sample: Sample
  readonly step: Step
  /** The oldest block in the monitor's window. */
  readonly windowFrom: number
}

const handoverKey = (sender: string): string => ANSWERS.handover.key({ sender })

const idOf = ({ key, hash }: StoredAnswer): string => `${key} ${hash}`

/** Returns the share `part / whole` of each loss. */
const shareOf = (losses: ReadonlyArray<Loss>, part: bigint, whole: bigint): ReadonlyArray<Loss> =>
  part === whole ? losses : losses.map((loss) => ({ ...loss, amount: `${(BigInt(loss.amount) * part) / whole}` }))

/** Returns the largest of a wallet's losses that began at a time or later. */
const lossSince = (losses: ReadonlyArray<Loss>, since: number): bigint =>
  losses.reduce((most, { amount, time }) => (time >= since ? BigInts.max(most, BigInt(amount)) : most), 0n)

/**
 * Adds up the losses of several wallets, adds what a step has lost to each, and keeps those that are still needed.
 *
 * @param lost is negative after a deposit
 */
const addUp = (
  lists: ReadonlyArray<ReadonlyArray<Loss>>,
  lost: bigint,
  step: Step,
  seconds: number,
): ReadonlyArray<Loss> => {
  const time = step.after.block.timestamp ?? 0
  const starts = [...lists.flat(), { block: step.before.block, time }].toSorted((a, b) => a.time - b.time)
  // Any balance gives the same order of shares, so the peaks are measured from a balance of 1.
  const peaks = starts.map((start) => {
    const value = 1n + lost + BigInts.sumAll(lists.map((losses) => lossSince(losses, start.time)))
    return { point: { value, trusted: 0n, block: start.block }, trusted: 0n, time: start.time }
  })
  return carryPeaks(peaks, { value: 1n, trusted: 0n, time }, seconds).map(({ point, time }): Loss => ({
    amount: `${point.value - 1n}`,
    block: point.block,
    time,
  }))
}

/**
 * Divides the losses of a wallet that has received funds between it and the sender. The sender takes over as much as
 * makes both lose the same share of their funds, but no more than it has sent.
 *
 * @param funds the receiver's balance, to which the losses belong
 */
const divideWithSender = (losses: ReadonlyArray<Loss>, funds: bigint, share: Share) => {
  const amount = BigInt(share.amount)
  const kept = BigInt(share.kept)
  if (amount === 0n || kept === 0n) return { remaining: losses, handedBack: [] }
  const parts = losses.map((loss) => {
    const excess = BigInt(loss.amount) - (lossSince(share.losses, loss.time) * funds) / amount
    return BigInts.clamp((excess * kept) / (kept + funds), { minimum: 0n, maximum: amount })
  })
  return {
    remaining: losses.map((loss, i) => ({ ...loss, amount: `${BigInt(loss.amount) - parts[i]!}` })),
    handedBack: losses.flatMap((loss, i) => (parts[i]! > 0n ? [{ ...loss, amount: `${parts[i]}` }] : [])),
  }
}

/** Returns the internal transfers that began in a step. */
const transfersOf = ({ before, after, request, trusted }: Step) =>
  internalTransfersIn(after, request, trusted).filter(({ block }) => block.hash === before.block.hash)

/** Returns the shares of a wallet that it has not taken yet, and the handovers that it must not take again. */
const takeShares = Effect.fnUntraced(function* (
  fork: Fork,
  { route, own, step: { before, after } }: WalletStep,
  handovers: ReadonlyArray<StoredAnswer>,
  takenBefore: CarriedLosses["taken"],
) {
  const [start, end] = [before, after].map(({ block }) => (block.timestamp ?? 0) - route.watched.window!)
  const taken = { ...takenBefore }
  const received: Array<Share> = []
  for (const row of handovers) {
    if (row.primary > after.block.number || idOf(row) in taken) continue
    const { time, shares } = ANSWERS.handover.decode(row.value)
    const ownShares = shares.filter(({ into }) => into === keyOf(own))
    if (ownShares.length === 0 || time < start!) continue
    taken[idOf(row)] = time
    const block = row.primary === after.block.number ? after.block : yield* fork.earlier(row.primary)
    if (block?.hash === row.hash) received.push(...ownShares)
  }
  return { received, taken: Record.filter(taken, (time) => time >= end!) }
})

/** Notes a wallet's losses after one step, and returns the answers that must be stored for that. */
const carryThrough = Effect.fnUntraced(function* (fork: Fork, one: WalletStep, handovers: ReadonlyArray<StoredAnswer>) {
  const { route, own, sample, step } = one
  const { before, after, read, request } = step
  const previous = carriedLossesIn(before, request) ?? { losses: [], sent: "0", taken: {}, movedAt: null }
  const { received, taken } = yield* takeShares(fork, one, handovers, previous.taken)

  const transfers = transfersOf(step)
  const balance = valueIn(after, read, request) as bigint
  const balanceBefore = balance + step.fall
  const sent = totalHeld(transfers) + (step.finding(NOTES.trusted) ?? 0n)
  const fall = step.fall - sent
  const arrived = BigInts.sumAll(received.map(({ amount }) => BigInt(amount)))
  const ownLosses = shareOf(previous.losses, balanceBefore, balanceBefore + BigInt(previous.sent))
  const lists = [ownLosses, ...received.map(({ losses }) => losses)]
  // A handover that comes late was in an earlier step's rise, so `arrived` may only cancel a rise, and never make a fall.
  let losses = addUp(lists, fall > 0n ? fall : BigInts.min(0n, fall + arrived), step, route.watched.longWindow!)

  const shares: Array<Share> = []
  const handOver = (into: string, amount: bigint, part: ReadonlyArray<Loss>) =>
    shares.push({ from: keyOf(own), into, amount: `${amount}`, kept: `${balance}`, losses: part })
  for (const share of received) {
    const { remaining, handedBack } = divideWithSender(losses, balance + sent, share)
    losses = remaining
    if (handedBack.length > 0) handOver(share.from, 0n, handedBack)
  }
  for (const [into, amount] of transfers.flatMap(({ held }) => Object.entries(held)))
    handOver(into, amount, shareOf(losses, amount, balance + sent))

  if (losses.length + Record.size(taken) + shares.length === 0) return []
  const time = after.block.timestamp ?? 0
  const movedAt = shares.length + received.length > 0 ? time : previous.movedAt
  writeNote(after, NOTES.losses, { request: request.key }, { losses, sent: `${sent}`, taken, movedAt })
  if (shares.length === 0) return [encodeSample(sample)]
  const value = ANSWERS.handover.encode({ time, shares })
  const { number: primary, hash } = after.block
  return [encodeSample(sample), { key: handoverKey(route.id), primary, hash, value, keptUntil: sample.keptUntil }]
})

/**
 * Carries the losses through the new steps of the wallets that hold one asset, and stores them with the samples. The
 * internal transfers of these steps must be noted already.
 */
export const carryLosses = Effect.fnUntraced(function* (
  { answers }: Chain,
  fork: Fork,
  wallets: WatchWallets,
  steps: ReadonlyArray<WalletStep>,
) {
  const open = steps.filter(
    ({ route, own, step: { before, after } }) =>
      route.watched.longWindow !== null &&
      carriedLossesIn(after, own.request) === null &&
      (wallets.isOneOfSeveral(own) || carriedLossesIn(before, own.request) !== null),
  )
  if (open.length === 0) return
  const from = open.reduce((oldest, { windowFrom }) => Math.min(oldest, windowFrom), Infinity)
  const handovers = [...(yield* answers.get(wallets.monitors.map(handoverKey), from, fork.end.number))]
  const changed: Array<StoredAnswer> = []
  // Senders come first within a block, so that their receivers find the handovers.
  const ordered = open.toSorted(
    (a, b) => a.sample.block.number - b.sample.block.number || Number(b.step.fall > 0n) - Number(a.step.fall > 0n),
  )
  for (const one of ordered) {
    const rows = yield* carryThrough(fork, one, handovers)
    handovers.push(...rows.filter(({ key }) => key === handoverKey(one.route.id)))
    changed.push(...rows)
  }
  yield* answers.put(changed)
})
