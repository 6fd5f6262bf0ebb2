import { BigInt as BigInts } from "effect"
import type { Point } from "../../../../shared/extremes.ts"
import type { StateRequest } from "../../selectors/reads/request.ts"
import type { SampleBlock } from "../../stored.ts"
import { type CarriedLosses, type InternalTransfer, NOTES, readNote } from "../notes.ts"
import type { MemberAnswers } from "../sample.ts"

/*
 * The stored list of internal transfers: what a balance has sent to other wallets of its watch. Each reading stores the
 * whole list again, so the list belongs to that reading's fork and outlasts a restart.
 */

/**
 * Returns the internal transfers that a reading has stored, oldest first. It leaves out those to receivers that are
 * `trusted` by now, because they would be subtracted from the fall twice.
 */
export const internalTransfersIn = (
  reading: MemberAnswers,
  request: StateRequest,
  trusted: ReadonlySet<string> | undefined,
): Array<InternalTransfer> =>
  (readNote(reading, NOTES.transfers, { request: request.key }) ?? []).filter(({ receiver }) => !trusted?.has(receiver))

export const totalHeld = (transfers: ReadonlyArray<InternalTransfer>): bigint =>
  BigInts.sumAll(transfers.flatMap(({ held }) => Object.values(held)))

export const totalLost = (transfers: ReadonlyArray<InternalTransfer>): bigint =>
  BigInts.sumAll(transfers.map(({ left }) => left))

/**
 * Returns how much the internal transfers of a step hide of its loss, or add to it. If A sends 400 to B, its balance falls
 * although nothing is lost, and this is -400. If B is robbed of them in a later step, A's balance stays, and this is 400.
 */
export const lossBesideFall = (
  before: MemberAnswers,
  after: MemberAnswers,
  request: StateRequest,
  trusted: ReadonlySet<string> | undefined,
): bigint => {
  const earlier = internalTransfersIn(before, request, trusted)
  const changes = internalTransfersIn(after, request, trusted).map((transfer) => {
    const { block, receiver, left } = transfer
    if (block.number === before.block.number) return -totalHeld([transfer])
    return left - (earlier.find((one) => one.block.number === block.number && one.receiver === receiver)?.left ?? left)
  })
  return BigInts.sumAll(changes)
}

/**
 * Corrects the points of a window for internal transfers: what the watch still holds counts as sent to a trusted
 * receiver.
 *
 * A transfer from before the window matters if its funds were lost within it. Wallet A sends funds to wallet B at
 * 09:50, and B is robbed at 10:30. At 11:00, A's window no longer holds its balance of 09:50. So we add that balance as
 * the first point, and the theft still counts as A's loss.
 */
export const withInternalTransfers = <P extends Point & { readonly block: SampleBlock }>(
  points: ReadonlyArray<P>,
  transfers: ReadonlyArray<InternalTransfer>,
): ReadonlyArray<P> => {
  if (transfers.length === 0) return points
  const first = points[0]!
  const byBlock = Map.groupBy(transfers, ({ block }) => block.number)
  const adjusted = points
    .slice(1)
    .map((point, i) => ({ ...point, trusted: point.trusted + totalHeld(byBlock.get(points[i]!.block.number) ?? []) }))
  const lostInWindow = transfers.filter(
    ({ block, leftAt }) => block.number < first.block.number && leftAt > (first.block.timestamp ?? 0),
  )
  if (lostInWindow.length === 0) return [first, ...adjusted]
  const { balance: value, block } = lostInWindow[0]!
  const trusted = BigInts.max(0n, value - first.value - totalLost(lostInWindow))
  return [{ ...first, value, block }, { ...first, trusted }, ...adjusted]
}

export const carriedLossesIn = (reading: MemberAnswers, request: StateRequest): CarriedLosses | null =>
  readNote(reading, NOTES.losses, { request: request.key }) ?? null
