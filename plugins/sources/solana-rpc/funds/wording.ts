import { durationMs, formatAmount, type WordedEvent, type WordingContext } from "../../../../core/plugin/index.ts"
import { moveText } from "../../../shared/extremes.ts"
import { addressValue, shortAddress } from "../../../shared/worded-values.ts"
import type { Selector } from "../selector.ts"
import { DOLLARS } from "./tokens.ts"

type Peak = Readonly<Record<"value" | "fall" | "trusted", string>> & { readonly block: { readonly timestamp: number } }

/** The JSON of an event. */
export type FundsEvent = {
  readonly address: string
  readonly mint: string | null
  readonly decimals: number
  readonly balance: string
  readonly change: string
  readonly loss: string
  readonly highest: Peak
  readonly peaks?: ReadonlyArray<Peak>
  readonly worst_percent: number
  readonly receiver: string | null
  readonly transaction: { readonly hash: string; readonly fee_payer: string } | null
  readonly block: { readonly number: number; readonly timestamp: number | null }
}

/** Whether the transaction brings back nine tenths of the largest fall, or more. */
const isReturn = ({ change, highest, worst_percent }: FundsEvent): boolean =>
  worst_percent > 0 && BigInt(change) * 1000n >= BigInt(highest.value) * BigInt(worst_percent * 9)

export const wordFunds = (event: FundsEvent, context: WordingContext<unknown, Selector>): WordedEvent => {
  const { mint, highest, transaction, block } = event
  const { selector, explorer } = context
  const symbol = mint === null ? "SOL" : (context.nameOf(mint) ?? DOLLARS.get(mint))
  const show = (value: bigint) => `${formatAmount(value, event.decimals)} ${symbol ?? "tokens"}`
  const balance = BigInt(event.balance)
  const loss = BigInt(event.loss)
  const fall = BigInt(highest.fall)
  const holder = addressValue("Account", event.address, context)
  const receiver = event.receiver === null ? null : addressValue("Receiver", event.receiver, context)
  const sender = transaction && addressValue("Fee payer", transaction.fee_payer, context)
  const signature = transaction && {
    name: "Transaction",
    value: transaction.hash,
    url: explorer && `${explorer}/tx/${transaction.hash}`,
    identifies: true,
  }
  const time = block.timestamp === null ? null : block.timestamp * 1000
  const since = (peak: Peak) => {
    const ms = time && time - peak.block.timestamp * 1000
    return moveText({ from: BigInt(peak.value), to: balance, trusted: BigInt(peak.trusted), ms }, show)
  }
  const [longer] = (event.peaks ?? [])
    .filter((peak) => fall > 0n && BigInt(peak.fall) * 4n > fall * 5n)
    .toSorted((a, b) => Number(BigInt(b.fall) - BigInt(a.fall)))
  const text = [
    `The balance of ${holder.short} ${fall > 0n ? since(highest) : `is ${show(balance)}`}`,
    symbol === undefined && ` (mint ${shortAddress(mint!)})`,
    loss > 0n && `. ${loss === fall ? "It" : `The last ${show(loss)}`} left in a transaction by ${sender?.short}`,
    receiver && `, whose largest receiver is ${receiver.short}`,
    longer && `. In all, it ${since(longer)}`,
  ]
  const slot = { name: "Slot", value: `${block.number}`, url: explorer && `${explorer}/block/${block.number}` }
  const token = mint === null ? null : addressValue("Mint", mint, context)
  return {
    text: text.filter(Boolean).join(""),
    fields: [holder, { name: "Balance", value: show(balance) }, token, receiver, sender, signature, slot].filter(
      (field) => field !== null,
    ),
    links: [signature, holder].flatMap((field) => (field?.url ? [{ name: field.name, url: field.url }] : [])),
    time,
    amount:
      fall > 0n
        ? { value: fall, decimals: event.decimals, unit: symbol ?? "tokens", token: mint ?? undefined, overlaps: true }
        : undefined,
    lapsesAfterMs: isReturn(event) && selector?.kind === "funds" ? durationMs(selector.window) : 0,
  }
}
