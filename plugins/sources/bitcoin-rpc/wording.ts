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

type Event =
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
  const { output, coinbase } = event
  const value = BigInt(event.value)
  const amount = coins(value, unit)
  const to =
    event.to === null
      ? { name: "Script", value: output.script, short: `the script ${shortHex(output.script)}` }
      : addressValue("To", event.to, book)
  const txid = event.transaction.hash
  const transaction = { name: "Transaction", value: txid, url: page(`tx/${txid}`), identifies: true }
  return {
    text: `${amount} ${coinbase ? "mined " : ""}to ${to.short}`,
    fields: [to, { name: "Amount", value: amount }, transaction, { name: "Output", value: `${output.index}` }, block],
    links: linkOf(transaction),
    time,
    amount: { value, decimals: DECIMALS, unit, path: "value" },
  }
}

export const wording: Wording<Config, Selector> = {
  event: (event, context) =>
    wordEvent(event as unknown as Event, bookOf(context), context.config ? CHAINS[context.config.chain].unit : "coins"),
  selector: (selector, context) => {
    if (selector.kind === "block") return { one: "block", many: "blocks" }
    const nouns = { one: "payment", many: "payments" }
    if (isListReference(selector.to)) return { ...nouns, place: `to the list ${selector.to.list}` }
    const [only, ...more] = writtenAddresses(selector.to)
    if (only === undefined || more.length > 0) return nouns
    const to = addressValue("To", only, bookOf(context))
    return { ...nouns, place: `to ${to.short}`, fields: [to] }
  },
}
