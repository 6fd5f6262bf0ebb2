/* Turns the payments of a call into losses, and asks each holding's own monitor whether its loss would page. */
import { BigInt as BigInts } from "effect"
import type { FieldValue } from "../../../../../core/plugin/index.ts"
import { COIN, keyOf } from "../../routing/holdings.ts"
import { ZERO_ADDRESS } from "../../wire/values.ts"
import type { FundsGuard, Guarded, GuardedRead } from "./guarded.ts"
import { type Finding, finding } from "../../selectors/verdict.ts"
import type { QueueBlock } from "../waiting-call.ts"

/** A payment of a token, or of `COIN`. Addresses are in lower case. */
export interface Payment {
  readonly asset: string
  readonly from: string
  readonly to: string
  readonly value: bigint
}

export const totalOf = (payments: ReadonlyArray<Payment>): bigint => BigInts.sumAll(payments.map(({ value }) => value))

/** Answers by the key of each request. Null is a call that reverted, and a request that was not read is absent. */
export type Answers = ReadonlyMap<string, string | null>

export const valueOf = ({ read, request }: GuardedRead, answers: Answers): FieldValue =>
  read.decode(answers.get(request.key) ?? null)

export const integerOf = (read: GuardedRead, answers: Answers): bigint | null => {
  const value = valueOf(read, answers)
  return typeof value === "bigint" ? value : null
}

/** Groups payments by the key of the holding that makes them. What an address pays to itself changes nothing. */
export const byPayer = (payments: ReadonlyArray<Payment>): ReadonlyMap<string, ReadonlyArray<Payment>> =>
  Map.groupBy(
    payments.filter(({ from, to, value }) => from !== to && value > 0n),
    ({ asset, from }) => keyOf({ asset, holder: from }),
  )

/** The key of the holding that a payment arrives in. Wrapping and unwrapping the coin keep it with its holder. */
export const arrivalOf = ({ asset, from, to }: Payment, wrapped: string | undefined): string => {
  if (asset === COIN && to === wrapped) return keyOf({ asset: to, holder: from })
  return keyOf(asset === wrapped && to === ZERO_ADDRESS ? { asset: COIN, holder: from } : { asset, holder: to })
}

/**
 * Returns a function that tells how much of a holding's payments is no loss: what goes to its trusted receivers, and what
 * stays in another wallet of its watch. If A pays 900 to B, and B pays 800 to a stranger, only 100 of A's have stayed.
 *
 * @param gainOf how much a holding grows by the whole call
 */
export const makeSpared = (
  { funds, arriving }: Pick<Guarded, "funds" | "arriving">,
  wrapped: string | undefined,
  gainOf: (guard: FundsGuard) => bigint,
) => {
  const keepers = new Map(
    funds.flatMap((one) => (one.custody.isKeeper && one.holding ? [[keyOf(one.holding), one]] : [])),
  )
  const assigned = new Map<FundsGuard, bigint>()
  return ({ custody, holding, trusted }: FundsGuard, sent: ReadonlyArray<Payment>) => {
    let spared = 0n
    const lost = new Map<string, bigint>()
    for (const payment of sent) {
      // As for the alarms, only the receiver must be a wallet. A vault's total assets are no holding.
      const keeper = holding ? keepers.get(arrivalOf(payment, wrapped)) : undefined
      const isArriving = holding !== null && arriving.has(`${custody.watch} ${payment.to}`)
      let stays = trusted.has(payment.to) || isArriving ? payment.value : 0n
      if (stays === 0n && keeper?.custody.watch === custody.watch) {
        const taken = assigned.get(keeper) ?? 0n
        stays = BigInts.clamp(gainOf(keeper) - taken, { minimum: 0n, maximum: payment.value })
        assigned.set(keeper, taken + stays)
      }
      spared += stays
      if (stays < payment.value) lost.set(payment.to, (lost.get(payment.to) ?? 0n) + payment.value - stays)
    }
    return { spared, lost: totalOf(sent) - spared, receivers: [...lost].toSorted(([, a], [, b]) => Number(b - a)) }
  }
}

/** Names the receiver of a loss, if one gets all of it. `receivers` has the largest first. */
export const withReceiver = (loss: Finding, [largest]: ReadonlyArray<readonly [string, bigint]>): Finding =>
  largest !== undefined && largest[1] >= BigInt(loss.amount!) ? { ...loss, to: largest[0] } : loss

/** What a call does to the reads of one monitor of funds. */
export interface Fall {
  readonly block: QueueBlock
  readonly before: (read: GuardedRead) => bigint | null
  readonly after: (read: GuardedRead) => bigint | null
  /** The sum of the holding's payments that are no loss. */
  readonly spared: bigint
  /** The sum of its other payments. */
  readonly lost: bigint
}

/**
 * Returns the part of a fall that is no loss. As for the alarms, payments to strangers explain the fall first, so that a
 * deposit which is passed on cannot cover a theft.
 */
const sparedPartOf = (amount: bigint, { spared, lost }: Fall): bigint =>
  BigInts.clamp(amount - lost, { minimum: 0n, maximum: spared })

/** The fields of the sample that a monitor would take after the call, if nothing else happened in its window. */
const sampleAfter = ({ reads, own }: FundsGuard, fall: Fall) => {
  const { block, before, after } = fall
  const perRead = (field: (then: bigint, now: bigint, trusted: bigint) => FieldValue) =>
    Object.fromEntries(
      reads.map((one) => {
        const then = before(one)
        const now = after(one)
        if (then === null || now === null) return [one.read.name, null]
        const trusted = one === own || !one.read.isOptional ? sparedPartOf(then - now, fall) : 0n
        return [one.read.name, field(then, now, trusted)]
      }),
    )
  return {
    kind: "state",
    block,
    reads: perRead((_, now) => now),
    previous: { block, reads: perRead((then) => then) },
    highest: perRead((value, now, trusted) => {
      return { value, fall: BigInts.max(0n, value - trusted - now), trusted, unchecked: false, block }
    }),
    lowest: perRead((then, now) => ({ value: BigInts.min(then, now), rise: BigInts.max(0n, now - then), block })),
    trusted: perRead((_then, _now, trusted) => trusted),
    peaks: perRead(() => []),
  }
}

/** Makes the finding that a holding would lose an amount. */
const lossOf = ({ address, holding, own }: FundsGuard, amount: bigint, by: Finding["found_by"]): Finding =>
  finding({
    kind: "loss",
    found_by: by,
    address,
    name: holding === null ? "total assets" : null,
    token: holding === null || holding.asset === COIN ? null : holding.asset,
    amount: `${amount}`,
    decimals: own.read.decimals ?? null,
    unit: own.read.unit ?? null,
  })

/** Judges the fall of a holding by its monitor. Null if nothing is lost. */
export const judgeFall = (guard: FundsGuard, fall: Fall, by: Finding["found_by"]): Finding | null => {
  const before = fall.before(guard.own)
  const after = fall.after(guard.own)
  if (before === null || after === null) return null
  const amount = before - after - sparedPartOf(before - after, fall)
  if (amount <= 0n) return null
  return {
    ...lossOf(guard, amount, by),
    harmful: guard.custody.wouldPage(sampleAfter(guard, fall)),
    percent: Number((amount * 100n) / before),
  }
}

/** Judges the loss of an amount from a holding. A balance that was not read counts against it: it may be all there is. */
export const judgePayment = (guard: FundsGuard, lost: bigint, block: QueueBlock, answers: Answers): Finding | null => {
  const balance = integerOf(guard.own, answers)
  const before = (read: GuardedRead) => (read === guard.own ? (balance ?? lost) : integerOf(read, answers))
  const after = (read: GuardedRead) => (read === guard.own ? BigInts.max(0n, before(read)! - lost) : before(read))
  const loss = judgeFall(guard, { block, before, after, spared: 0n, lost }, "decoding")
  return loss !== null && balance === null ? { ...loss, percent: null } : loss
}
