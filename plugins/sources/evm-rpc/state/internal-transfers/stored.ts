import { BigInt as BigInts, Record } from "effect"
import type { Point } from "../../../../shared/extremes.ts"
import type { StateRequest } from "../../selectors/reads/request.ts"
import type { MemberAnswers, SampleBlock } from "../sample.ts"

/*
 * The stored list of internal transfers: what a balance has sent to other wallets of its watch. Each reading stores the
 * whole list again, so the list belongs to that reading's fork and outlasts a restart.
 */

/**
 * What a balance sent to one wallet of its watch between two samples. Times are in seconds, and the names of the fields
 * are stored.
 */
export interface InternalTransfer {
  /** The block of the sample before the transfer, and the sender's balance there. */
  readonly block: SampleBlock
  readonly balance: bigint
  /** The time of the sample after the transfer. */
  readonly time: number
  readonly receiver: string
  /** The amounts that the watch's wallets still hold, by the key of each holding. They do not count as a fall. */
  readonly held: Record<string, bigint>
  /** The amount that has since left the watch's wallets, and the time at which the last of it left. */
  left: bigint
  leftAt: number
}

type Stored = Omit<InternalTransfer, "balance" | "held" | "left"> & {
  readonly balance: string
  readonly held: Readonly<Record<string, string>>
  readonly left: string
}

const keyOf = ({ key }: StateRequest): string => `moves ${key}`

export const hasInternalTransfers = ({ answers }: MemberAnswers, request: StateRequest): boolean =>
  keyOf(request) in answers

/**
 * Returns the internal transfers that a reading has stored, oldest first. It leaves out those to receivers that are
 * `trusted` by now, because they would be subtracted from the fall twice.
 */
export const internalTransfersIn = (
  { answers }: MemberAnswers,
  request: StateRequest,
  trusted: ReadonlySet<string> | undefined,
): Array<InternalTransfer> =>
  (JSON.parse(answers[keyOf(request)] ?? "[]") as ReadonlyArray<Stored>)
    .filter(({ receiver }) => !trusted?.has(receiver))
    .map((transfer) => ({
      ...transfer,
      balance: BigInt(transfer.balance),
      held: Record.map(transfer.held, (value) => BigInt(value)),
      left: BigInt(transfer.left),
    }))

export const noteInternalTransfers = (
  { answers }: MemberAnswers,
  request: StateRequest,
  transfers: ReadonlyArray<InternalTransfer>,
): void => {
  answers[keyOf(request)] = JSON.stringify(transfers, (_, value) => (typeof value === "bigint" ? `${value}` : value))
}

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

/** How much of a wallet's funds has left the watch since a sample, less what was deposited from outside since. */
export interface Loss {
  /** A decimal integer, so that the loss can be stored as it is. */
  readonly amount: string
  /** The sample before the loss, which may be that of another wallet, and the time of the sample after it. */
  readonly block: SampleBlock
  readonly time: number
}

/** The losses that belong to a wallet's funds at one reading. `carried-losses.ts` explains how they move. */
export interface CarriedLosses {
  /** The losses of the balance together with `sent`, oldest first. */
  readonly losses: ReadonlyArray<Loss>
  /** What went to the watch's wallets and to trusted receivers in the last step. It takes its share of the losses along. */
  readonly sent: string
  /** The times of the handovers that the wallet has taken within its window, by their ids. */
  readonly taken: Readonly<Record<string, number>>
  /** The time of the wallet's last internal transfer, in or out. Until it has one, these losses repeat its own peaks. */
  readonly movedAt: number | null
}

const lossesKeyOf = ({ key }: StateRequest): string => `losses ${key}`

export const carriedLossesIn = ({ answers }: MemberAnswers, request: StateRequest): CarriedLosses | null =>
  JSON.parse(answers[lossesKeyOf(request)] ?? "null")

export const noteCarriedLosses = ({ answers }: MemberAnswers, request: StateRequest, carried: CarriedLosses): void => {
  answers[lossesKeyOf(request)] = JSON.stringify(carried)
}
