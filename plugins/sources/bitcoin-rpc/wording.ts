import type { WordedEvent, WordedField, Wording, WordingContext } from "../../../core/plugin/index.ts"
import { formatAmount, formatCount, isListReference, shortHex } from "../../../core/plugin/index.ts"
import { writtenAddresses } from "../../shared/blocks/addresses.ts"
import { type AddressBook, addressValue } from "../../shared/worded-values.ts"
import { CHAINS, DECIMALS } from "./chains.ts"
import type { Config } from "./config.ts"
import type { Selector } from "./selector.ts"

interface Block {
  readonly number: number
  readonly hash: string
  readonly timestamp: number
}

interface Spend {
  readonly kind: "spend"
  readonly from: string
  readonly value: string
  readonly outpoint: { readonly hash: string; readonly index: number }
  readonly outputs: ReadonlyArray<{ readonly to: string | null; readonly value: string; readonly change: boolean }>
  readonly transaction: Readonly<Record<"hash" | "spent" | "change" | "sent", string>>
  readonly block: Block
}

type Event =
  | Spend
  | { readonly kind: "block"; readonly block: Block & { readonly transactions: number } }
  | {
      readonly kind: "output"
      readonly to: string | null
      readonly value: string
      readonly coinbase: boolean
      readonly output: { readonly index: number; readonly script: string }
      readonly transaction: { readonly hash: string }
      readonly block: Block
    }

export const coins = (value: bigint, unit: string): string => `${formatAmount(value, DECIMALS)} ${unit}`

const bookOf = ({ config, nameOf, explorer }: WordingContext<Config, Selector>): AddressBook => ({
  nameOf,
  explorer: explorer ?? (config && CHAINS[config.chain].explorer),
})

const linkOf = ({ name, url }: WordedField) => (url ? [{ name, url }] : [])

/** Words a spend, and names the recipient of its largest output that is not change. */
const wordSpend = (event: Spend, book: AddressBook, unit: string) => {
  const { outpoint, outputs, transaction } = event
  const amount = (value: string) => coins(BigInt(value), unit)
  const from = addressValue("From", event.from, book)
  const [largest, ...more] = outputs
    .filter(({ change, value }) => !change && BigInt(value) > 0n)
    .toSorted((a, b) => Number(BigInt(b.value) - BigInt(a.value)))
  const to = largest?.to ? addressValue("To", largest.to, book) : null
  const recipients = to === null ? "others" : `${to.short}${more.length > 0 ? ` and ${more.length} more` : ""}`
  const sent = BigInt(transaction.sent) === 0n ? "nothing" : amount(transaction.sent)
  const mayHaveChange = more.length > 0 && !outputs.some(({ change }) => change)
  const doubt = mayHaveChange ? ". One output may be change, which is not watched, but a theft can look the same" : ""
  return {
    text: `${from.short} spent a coin of ${amount(event.value)}; the transaction sends ${sent} to ${recipients}${doubt}`,
    fields: [
      from,
      ...(to === null ? [] : [to]),
      { name: "Amount", value: amount(event.value) },
      { name: "Spent in all", value: amount(transaction.spent) },
      { name: "Sent to others", value: amount(transaction.sent) },
      { name: "Change", value: amount(transaction.change) },
      { name: "Coin", value: `${outpoint.hash}:${outpoint.index}` },
    ],
  }
}

const wordEvent = (event: Event, book: AddressBook, unit: string): WordedEvent => {
  const page = (path: string) => book.explorer && `${book.explorer}/${path}`
  const { number, hash, timestamp } = event.block
  const block = { name: "Block", value: `${number}`, url: page(`block/${hash}`) }
  const time = timestamp * 1000
  if (event.kind === "block") {
    const { transactions } = event.block
    const text = `Block ${number}: ${formatCount(transactions)} transaction${transactions === 1 ? "" : "s"}`
    return { text, fields: [block], links: linkOf(block), time }
  }
  const value = BigInt(event.value)
  const txid = event.transaction.hash
  const transaction = { name: "Transaction", value: txid, url: page(`tx/${txid}`), identifies: true }
  const common = { links: linkOf(transaction), time, amount: { value, decimals: DECIMALS, unit, path: "value" } }
  if (event.kind === "spend") {
    const { text, fields } = wordSpend(event, book, unit)
    return { text, fields: [...fields, transaction, block], ...common }
  }
  const { output, coinbase } = event
  const amount = coins(value, unit)
  const to =
    event.to === null
      ? { name: "Script", value: output.script, short: `the script ${shortHex(output.script)}` }
      : addressValue("To", event.to, book)
  return {
    text: `${amount} ${coinbase ? "mined " : ""}to ${to.short}`,
    fields: [to, { name: "Amount", value: amount }, transaction, { name: "Output", value: `${output.index}` }, block],
    ...common,
  }
}

/** Ends the message of `funds-leaving`. What does not return may be change to a new address, so it is not known to be gone. */
export const NOT_RETURNED = "returns as change to a watched address; the rest, including the fee, does not."

export const wording: Wording<Config, Selector> = {
  template: (written) => written.replace(/returns as change; the rest is gone, including the fee\.$/, NOT_RETURNED),
  event: (event, context) =>
    wordEvent(event as unknown as Event, bookOf(context), context.config ? CHAINS[context.config.chain].unit : "coins"),
  selector: (selector, context) => {
    if (selector.kind === "block") return { one: "block", many: "blocks" }
    const [nouns, label, written] =
      selector.kind === "spend"
        ? [{ one: "spend", many: "spends" }, "From", selector.from]
        : [{ one: "payment", many: "payments" }, "To", selector.to]
    const side = label.toLowerCase()
    if (isListReference(written)) return { ...nouns, place: `${side} the list ${written.list}` }
    const [only, ...more] = writtenAddresses(written)
    if (only === undefined || more.length > 0) return nouns
    const address = addressValue(label, only, bookOf(context))
    return { ...nouns, place: `${side} ${address.short}`, fields: [address] }
  },
}
