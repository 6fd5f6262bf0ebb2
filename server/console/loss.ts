/* Reads a loss from the events of the three chains, for the console and for `status`. Integers are decimal text. */
import { formatAmount } from "../../core/base/format.ts"

/** The fields of the API's match from which a loss is read. */
export interface LossMatch {
  readonly event: unknown
  readonly sum: string | null
  readonly alert: { readonly status: string; readonly incident?: string | null } | null
  readonly message: { readonly amount: { readonly value: string; readonly asset: string } | null }
}

/** An earlier balance, and how much of it has gone to receivers that are not trusted. */
export interface Peak {
  readonly value: string
  readonly fall: string
  readonly trusted?: string
  readonly unchecked?: boolean
  readonly block?: { readonly timestamp: number | null }
}

/** A payment to a receiver. Solana names the largest receiver, but not its part. */
interface Payment {
  readonly to: string
  readonly value?: string
}

type Event = {
  readonly block?: Peak["block"]
  readonly transaction?: { readonly hash: string; readonly from?: string; readonly certain?: boolean } | null
} & (
  | {
      readonly kind: "state"
      readonly reads?: Readonly<Record<string, string | null>>
      readonly previous?: { readonly reads: Readonly<Record<string, string | null>> } | null
      readonly highest?: Readonly<Record<string, Peak | null>> | null
      readonly peaks?: Readonly<Record<string, ReadonlyArray<Peak> | null>> | null
      readonly outflow?: (Payment & { readonly read: string }) | null
      readonly returned?: ReadonlyArray<unknown> | null
      readonly forwarded?: unknown
    }
  | {
      readonly kind: "funds"
      readonly balance: string
      readonly highest?: Peak
      readonly peaks?: ReadonlyArray<Peak>
      readonly receiver: string | null
    }
  | {
      readonly kind: "spend"
      readonly outputs?: ReadonlyArray<{ readonly to: string | null; readonly value: string; readonly change: boolean }>
      readonly transaction: { readonly spent: string; readonly sent: string }
    }
)

/** What one event says of a balance, in the same form for every chain. */
interface Reading {
  /** The name of the read, and its value. Bitcoin has no balances. */
  readonly name?: string
  readonly balance?: string | null | undefined
  readonly highest?: Peak | null
  readonly peaks?: ReadonlyArray<Peak> | null | undefined
  readonly payments: ReadonlyArray<Payment>
  /** Whether its message has more to say, such as what came back. */
  readonly hasMore?: boolean
}

const readingOf = (event: Event): Reading | undefined => {
  if (event.kind === "funds")
    return { ...event, name: "balance", payments: event.receiver ? [{ to: event.receiver }] : [] }
  if (event.kind === "spend" && event.outputs) {
    const payments = event.outputs.flatMap(({ to, value, change }) => (change || to === null ? [] : [{ to, value }]))
    return { highest: { value: event.transaction.spent, fall: event.transaction.sent }, payments, hasMore: true }
  }
  if (event.kind !== "state") return undefined
  const { reads, previous, highest, peaks, outflow, returned, forwarded } = event
  // The first two are the reads of `funds-leaving`.
  const name = ["balance", "total", outflow?.read].find((read) => read !== undefined && highest?.[read])
  if (name === undefined) return undefined
  const payments = outflow?.read === name ? [outflow] : []
  const peak = highest![name]!
  const balance = reads?.[name]
  const hasMore = Boolean(returned?.length || forwarded || peak.unchecked)
  // A match on a rise is no loss, although the value was even higher before.
  const fall = Number(balance) > Number(previous?.reads[name] ?? balance) ? "0" : peak.fall
  return { name, balance, highest: { ...peak, fall }, peaks: peaks?.[name], payments, hasMore }
}

/** Whether a match compares a balance with earlier ones, so that its alert may be a loss. */
export const hasBalance = ({ event }: LossMatch): boolean => readingOf(event as Event) !== undefined

/** Whether a match's amount is all that a balance has lost so far, and so includes those of its alert's earlier matches. */
export const isRunningTotal = (match: LossMatch): boolean =>
  match.message.amount !== null && readingOf(match.event as Event)?.name !== undefined

/** Finds the decimals and the unit of a message's amount, which outlive its monitor. That of a spend is its `value`. */
const unitOf = ({ message: { amount }, event }: LossMatch, fall: string) => {
  const raw = BigInt((event as { readonly value?: string }).value ?? fall)
  const decimals = Math.round(Math.log10(Number(raw) / Number(amount?.value)))
  const fits = decimals >= 0 && decimals < 256 && formatAmount(raw, decimals).replaceAll(",", "") === amount!.value
  return fits ? { decimals, unit: amount!.asset } : undefined
}

const largestFirst = (a: string | undefined, b: string | undefined) => Number(BigInt(b ?? 0) - BigInt(a ?? 0))

/** Returns the share of a peak that is gone, in percent with at most one decimal. */
export const percentOf = ({ fall, value }: Peak): number => Number((BigInt(fall) * 1000n) / (BigInt(value) || 1n)) / 10

/** Returns the largest fall of a story with the payments of all its matches, or undefined if it is no loss. */
export const lossOf = <Match extends LossMatch>(story: ReadonlyArray<Match>) => {
  const readings = story.flatMap((match) => {
    const event = match.event as Event
    const reading = match.sum === null ? readingOf(event) : undefined
    return reading?.highest && /^\d+$/.test(reading.highest.fall)
      ? [{ ...reading, highest: reading.highest, match, block: event.block, transaction: event.transaction }]
      : []
  })
  const falls = readings.filter(({ highest, match }) => highest.fall !== "0" && match.alert?.status !== "RESOLVED")
  const [worst] = falls.toSorted((a, b) => largestFirst(a.highest.fall, b.highest.fall))
  if (worst === undefined) return undefined
  // A reminder repeats the payment of the match before it.
  const byTransaction = new Map(falls.map((fall) => [fall.transaction?.hash, fall]))
  const payments = [...byTransaction.values()].flatMap(({ payments: own }) => own)
  const receivers = Array.from(
    Map.groupBy(payments, ({ to }) => to),
    ([to, own]) => ({ to, value: own[0]!.value && `${own.reduce((sum, { value }) => sum + BigInt(value!), 0n)}` }),
  ).toSorted((a, b) => largestFirst(a.value, b.value))
  // The part without a known receiver is negative if other transfers offset a payment, as with a flash loan.
  const rest = receivers.reduce((left, { value }) => (value ? left - BigInt(value) : 0n), BigInt(worst.highest.fall))
  const hasMore = receivers.length === 0 || rest < 0n || falls.some((fall) => fall.hasMore)
  // A slow drain is much larger than the fall within the window.
  const [drain] = (worst.peaks ?? [])
    .filter(({ fall }) => BigInt(fall) * 4n > BigInt(worst.highest.fall) * 5n)
    .toSorted((a, b) => largestFirst(a.fall, b.fall))
  return { ...worst, readings, falls, receivers, rest, drain, hasMore, unit: unitOf(worst.match, worst.highest.fall) }
}

export type Loss<Match extends LossMatch> = NonNullable<ReturnType<typeof lossOf<Match>>>

/** Returns the percentage by which losses are ordered, or undefined if a match is no loss. */
export const percentLost = (match: LossMatch): number | undefined => {
  const loss = lossOf([match])
  if (loss !== undefined) return percentOf(loss.highest)
  // Where no balance shows a loss, its incident does.
  return match.alert?.incident == null ? undefined : 0
}
