import type { WordedAmount, WordedField, Wording, WordingContext } from "../../../core/plugin/index.ts"
import { formatAmount, harmless } from "../../../core/plugin/index.ts"
import { type Addresses, writtenAddresses } from "../../shared/blocks/addresses.ts"
import { addressValue, shortAddress } from "../../shared/worded-values.ts"
import { SOL_DECIMALS } from "./address.ts"
import type { Config } from "./config.ts"
import { WRAPPED_SOL } from "./funds/tokens.ts"
import { type FundsEvent, wordFunds } from "./funds/wording.ts"
import { addressKeys, type Selector } from "./selector.ts"

type Context = WordingContext<Config, Selector>

/** The JSON of an event. */
type Event = {
  readonly direction: "in" | "out"
  readonly value: string
  /** The part of `value` that other wallets paid. Stored matches may lack it. */
  readonly received?: string
  readonly sender?: string | null
  readonly balance: string
  readonly transaction: {
    readonly hash: string
    readonly fee_payer: string
    readonly memos: ReadonlyArray<string>
    readonly signers?: ReadonlyArray<string>
  }
  readonly block: { readonly number: number; readonly timestamp: number | null }
} & (
  | { readonly kind: "native_balance"; readonly address: string }
  | {
      readonly kind: "token_balance"
      readonly owner: string
      readonly owner_changed?: boolean
      readonly paid_in?: { readonly hash: string } | null
      readonly account: string
      readonly associated: boolean
      readonly mint: string
      readonly decimals: number
    }
)

const only = (written: Addresses | undefined): string | undefined => {
  const addresses = writtenAddresses(written)
  return addresses.length === 1 ? addresses[0] : undefined
}

const isPartlyPaid = ({ value, received = value }: Event): boolean => received !== "0" && received !== value

/** Returns the clause that says why a change is not simply a payment, or an empty text if it is one. */
const causeOf = (event: Event): string => {
  if (event.kind === "token_balance" && event.owner_changed)
    return `, ${event.received === "0" ? "because" : "and"} the token account changed its owner`
  if (event.kind === "token_balance" && event.paid_in) return ", sent earlier as plain SOL"
  if (isPartlyPaid(event)) return ", besides funds of its own"
  return event.direction === "in" && event.received === "0" ? ", which is no gain from others" : ""
}

/** The amount of an event. Blocks hold no symbols, so a token is called what the network's `names` call its mint. */
const amountOf = (event: Event, { nameOf, selector }: Context): WordedAmount => {
  const path = isPartlyPaid(event) ? "received" : "value"
  const amount = { value: BigInt(event[path]!), path }
  if (event.kind === "native_balance") return { ...amount, decimals: SOL_DECIMALS, unit: "SOL" }
  const name = nameOf(event.mint) ?? (WRAPPED_SOL.has(event.mint) ? "wrapped SOL" : undefined)
  return {
    ...amount,
    decimals: event.decimals,
    unit: name ?? "tokens",
    token: event.mint,
    note: name === undefined ? `(mint ${shortAddress(event.mint)})` : undefined,
    unitPath: selector?.kind === "token_balance" && only(selector.mint) === event.mint ? undefined : "mint",
  }
}

const wordEvent = (event: Event, context: Context) => {
  const { transaction, block } = event
  const amount = amountOf(event, context)
  const inUnit = (value: string | bigint) => `${formatAmount(BigInt(value), amount.decimals)} ${amount.unit}`
  const page = (path: string) => context.explorer && `${context.explorer}/${path}`
  const isToken = event.kind === "token_balance"
  const holder = isToken ? addressValue("Owner", event.owner, context) : addressValue("Account", event.address, context)
  const signature = { name: "Transaction", value: transaction.hash, url: page(`tx/${transaction.hash}`) }
  const sender = event.sender == null ? null : addressValue("Sender", event.sender, context)
  const moved = [inUnit(amount.value), amount.note, sender && `from ${sender.short}`].filter(Boolean).join(" ")
  const aside = isToken && !event.associated ? ", not in its standard token account" : ""
  const fields: ReadonlyArray<WordedField> = [
    holder,
    ...(sender === null ? [] : [sender]),
    { name: "Amount", value: inUnit(amount.value) },
    { name: "Balance", value: inUnit(event.balance) },
    ...(isToken
      ? [addressValue("Mint", event.mint, context), addressValue("Token account", event.account, context)]
      : []),
    { ...signature, identifies: true },
    { name: "Slot", value: `${block.number}`, url: page(`block/${block.number}`) },
    addressValue("Fee payer", transaction.fee_payer, context),
    ...(transaction.signers ?? []).slice(1, 4).map((signer) => addressValue("Signer", signer, context)),
    ...transaction.memos.slice(0, 3).map((memo) => ({ name: "Memo", value: `"${harmless(memo, 200)}"` })),
  ]
  return {
    text: `${holder.short} ${event.direction === "in" ? "received" : "sent"} ${moved}${aside}${causeOf(event)}`,
    fields,
    links: [signature, holder].flatMap(({ name, url }) => (url ? [{ name, url }] : [])),
    time: block.timestamp === null ? null : block.timestamp * 1000,
    amount,
  }
}

const PLACES = {
  address: ["Account", "of"],
  account: ["Token account", "in"],
  owner: ["Owner", "of"],
  mint: ["Mint", "for"],
} as const

export const wording: Wording<Config, Selector> = {
  event: (event, context) =>
    event["kind"] === "funds" ? wordFunds(event as FundsEvent, context) : wordEvent(event as unknown as Event, context),
  selector: (selector, context) => {
    const direction = selector.kind === "funds" ? undefined : selector.direction
    const isSol = selector.kind === "funds" ? selector.mint === undefined : selector.kind === "native_balance"
    const noun = { in: "inflow", out: "outflow", any: "balance change" }[direction ?? "any"]
    const one = `${isSol ? "SOL" : "token"} ${noun}`
    const places = addressKeys(selector).flatMap(([key, written]) => {
      const address = only(written)
      const [name, preposition] = PLACES[key]
      return address === undefined ? [] : [{ preposition, field: addressValue(name, address, context) }]
    })
    const place = places.map(({ preposition, field }) => `${preposition} ${field.short}`).join(" ")
    return { one, many: `${one}s`, place, fields: places.map(({ field }) => field) }
  },
}
