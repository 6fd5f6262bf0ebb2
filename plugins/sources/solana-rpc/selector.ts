import { Schema } from "effect"
import type { ListUse, Problem, RecordType, SelectorDescription } from "../../../core/plugin/index.ts"
import { addressListFormat, durationMs, isListReference } from "../../../core/plugin/index.ts"
import { Addresses, addressProblems, writtenAddresses } from "../../shared/blocks/addresses.ts"
import { PAYMENT, PAYMENT_ID } from "../../shared/payment.ts"
import { solanaAddress } from "./address.ts"

const addresses = (what: string) =>
  Schema.optionalKey(Addresses).annotateKey({ description: `${what}: one address, several or a list.` })

export const Included = Schema.Literals(["signers", "changes", "payment"])
export type Included = typeof Included.Type

const change = (unit: string) => ({
  direction: Schema.optionalKey(Schema.Literals(["in", "out"])).annotateKey({
    description: "Selects only balances that rise (in), or only those that fall (out).",
  }),
  min_value: Schema.optionalKey(
    Schema.Union([
      Schema.Int.check(Schema.isBetween({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER })),
      Schema.String.check(Schema.isPattern(/^\d{1,20}$/)),
    ]).annotate({ message: `expected an amount in ${unit}: an integer, as a string if it is above 2^53 - 1` }),
  ).annotateKey({ description: `The least change, in ${unit}.` }),
  include: Schema.optionalKey(Schema.Array(Included)).annotateKey({
    description:
      "Adds the transaction's signers, its other changes of balances and the sender, or the payment and its id.",
  }),
})

export const MAX_WINDOW_DAYS = 7

const one = (description: string) => Schema.optionalKey(Schema.String).annotateKey({ description })
const several = (description: string) =>
  Schema.optionalKey(Schema.Union([Schema.String, Schema.Array(Schema.String)])).annotateKey({ description })

const FundsSelector = Schema.Struct({
  kind: Schema.Literal("funds").annotateKey({
    description: "Compares a balance with its highest in a window of time.",
  }),
  owner: one("The wallet, all of whose accounts count together. Without it, only the listed accounts are watched."),
  mint: one("The token. Without it, SOL and wrapped SOL are watched."),
  account: several("The token accounts that hold it. With owner, [] names none, and so misses transfers by delegates."),
  window: Schema.String.annotateKey({ description: "A time such as 1h." }),
  long_window: one("A longer time, such as 24h, whose higher balances are in peaks. It shows a slow drain."),
  trusted: several("Wallets or token accounts, to which transfers do not count as a fall."),
})
export type FundsSelector = typeof FundsSelector.Type

/** What a monitor looks for. An omitted key matches anything. */
export const Selector = Schema.Union([
  Schema.Struct({
    kind: Schema.Literal("token_balance").annotateKey({ description: "Selects changes of token balances." }),
    owner: addresses("The wallet that owns the token account"),
    account: addresses("The token account"),
    mint: addresses("The token"),
    ...change("the token's smallest unit"),
  }),
  Schema.Struct({
    kind: Schema.Literal("native_balance").annotateKey({ description: "Selects changes of balances in SOL." }),
    address: addresses("The account"),
    ...change("lamports"),
  }),
  FundsSelector,
])
export type Selector = typeof Selector.Type
export type ChangeSelector = Exclude<Selector, FundsSelector>

/** Whether a selector looks for payments to certain wallets or token accounts, as those of the preset `deposits` do. */
const isOfTokenDeposits = (selector: Selector): boolean =>
  selector.kind === "token_balance" &&
  selector.direction === "in" &&
  selector.include?.includes("changes") === true &&
  (selector.owner ?? selector.account) !== undefined

export const includesPayment = ({ include = [] }: ChangeSelector): boolean => include.includes("payment")

/** Whether a selector gets the credits of plain SOL in accounts of wrapped SOL, which no other event reports as paid. */
export const takesCredits = (selector: ChangeSelector): boolean =>
  isOfTokenDeposits(selector) ||
  (selector.kind === "token_balance" && includesPayment(selector) && (selector.owner ?? selector.account) !== undefined)

/** The mints that a selector names itself, and not through a list. */
export const mintsOf = (selector: Selector): ReadonlyArray<string> =>
  selector.kind === "native_balance" ? [] : writtenAddresses(selector.mint)

/** The wallets whose accounts for a selector's mints are looked up, so that signatures can choose the blocks. */
export const walletsOf = (selector: Selector): ReadonlyArray<string> => {
  if (selector.kind !== "token_balance" || selector.account !== undefined) return []
  return isOfTokenDeposits(selector) && mintsOf(selector).length > 0 ? writtenAddresses(selector.owner) : []
}

/**
 * The addresses of which each selected transaction lists one, unless it lists an account of `walletsOf`. None if the
 * selector does not tell.
 */
export const listedBy = (selector: Selector): ReadonlyArray<string> => {
  if (selector.kind === "native_balance") return writtenAddresses(selector.address)
  return [
    ...(selector.kind === "funds" ? writtenAddresses(selector.owner) : walletsOf(selector)),
    ...writtenAddresses(selector.account),
  ]
}

/** A key of a selector that names addresses. Each is also the name of the field that it tests. */
export type AddressKey = "address" | "account" | "owner" | "mint"

/** The keys that name addresses, the most selective first. */
export const addressKeys = (selector: Selector): ReadonlyArray<readonly [AddressKey, Addresses]> => {
  const keys: { readonly [key in AddressKey]?: Addresses } = selector
  return (["address", "account", "owner", "mint"] as const).flatMap((key) =>
    keys[key] === undefined ? [] : [[key, keys[key]] as const],
  )
}

const AMOUNT = { kind: "int", width: { bits: 64, signed: false } } as const

const TRANSACTION: RecordType = {
  kind: "record",
  fields: {
    hash: { kind: "string" },
    index: { kind: "number" },
    fee_payer: { kind: "address" },
    fee: AMOUNT,
    memos: { kind: "list", items: { kind: "string" } },
  },
}

const BLOCK: RecordType = {
  kind: "record",
  fields: { number: { kind: "number" }, hash: { kind: "string" }, timestamp: { kind: "number", optional: true } },
}

const fieldsWith = (own: RecordType["fields"]): RecordType => ({
  kind: "record",
  fields: {
    kind: { kind: "string" },
    direction: { kind: "string" },
    ...own,
    value: AMOUNT,
    received: AMOUNT,
    balance: AMOUNT,
    transaction: TRANSACTION,
    block: BLOCK,
  },
})

const PEAK: RecordType = {
  kind: "record",
  fields: {
    value: AMOUNT,
    fall: AMOUNT,
    trusted: AMOUNT,
    block: { kind: "record", fields: { number: { kind: "number" }, timestamp: { kind: "number" } } },
  },
}

const FUNDS: RecordType = {
  kind: "record",
  fields: {
    kind: { kind: "string" },
    address: { kind: "address" },
    mint: { kind: "address", optional: true },
    decimals: { kind: "number" },
    balance: AMOUNT,
    change: { kind: "int" },
    loss: AMOUNT,
    highest: PEAK,
    percent: { kind: "number" },
    worst_percent: { kind: "number" },
    receiver: { kind: "address", optional: true },
    transaction: { ...TRANSACTION, optional: true },
    block: BLOCK,
  },
}

const FUNDS_WITH_PEAKS: RecordType = { ...FUNDS, fields: { ...FUNDS.fields, peaks: { kind: "list", items: PEAK } } }

const FIELDS = {
  native_balance: fieldsWith({ address: { kind: "address" } }),
  token_balance: fieldsWith({
    owner: { kind: "address" },
    owner_changed: { kind: "bool" },
    account: { kind: "address" },
    associated: { kind: "bool" },
    mint: { kind: "address" },
    decimals: { kind: "number" },
  }),
}

const OTHER_CHANGE: RecordType = {
  kind: "record",
  fields: {
    owner: { kind: "address" },
    account: { kind: "address" },
    mint: { kind: "address", optional: true },
    decimals: { kind: "number" },
    direction: { kind: "string" },
    value: AMOUNT,
  },
}

const withIncluded = ({ kind, include = [] }: ChangeSelector): RecordType => ({
  kind: "record",
  fields: {
    ...FIELDS[kind].fields,
    ...(include.includes("payment") && { payment: PAYMENT }),
    ...(include.includes("changes") && { sender: { kind: "address", optional: true } }),
    ...(include.includes("changes") && kind === "token_balance" && { paid_in: { ...TRANSACTION, optional: true } }),
    transaction: {
      kind: "record",
      fields: {
        ...TRANSACTION.fields,
        ...(include.includes("signers") && { signers: { kind: "list", items: { kind: "address" } } }),
        ...(include.includes("changes") && { changes: { kind: "list", items: OTHER_CHANGE } }),
      },
    },
  },
})

const hintOf = (what: Included) => `add "include": ["${what}"] to the selector`

const HINTS = {
  payment: hintOf("payment"),
  sender: hintOf("changes"),
  "transaction.changes": hintOf("changes"),
  "transaction.signers": hintOf("signers"),
}

function* fundsProblems({
  owner,
  mint,
  account,
  window,
  long_window: long,
  trusted,
}: FundsSelector): Iterable<Problem> {
  if (mint === undefined && owner === undefined)
    yield { path: "owner", message: "is missing; name the wallet, or the mint and account of a token" }
  if (mint !== undefined && account === undefined)
    yield { path: "account", message: "is missing; name the token account, because a transfer need not list its owner" }
  if (!(durationMs(window) >= 1000 && durationMs(window) <= MAX_WINDOW_DAYS * 86_400_000))
    yield { path: "window", message: `expected a time from 1s to ${MAX_WINDOW_DAYS}d, such as 15m or 1h` }
  if (
    long !== undefined &&
    !(durationMs(long) > durationMs(window) && durationMs(long) <= MAX_WINDOW_DAYS * 86_400_000)
  )
    yield { path: "long_window", message: `expected a time longer than window, of at most ${MAX_WINDOW_DAYS}d` }
  if (writtenAddresses(trusted).length > 0) yield* addressProblems("trusted", trusted, solanaAddress)
}

export const describeSelector = (
  selector: Selector,
): SelectorDescription | { readonly problems: ReadonlyArray<Problem> } => {
  const hasOwner = selector.kind === "funds" && selector.owner !== undefined
  const keys = addressKeys(selector).filter(([, written]) => !hasOwner || writtenAddresses(written).length > 0)
  const problems = keys.flatMap(([key, written]) => addressProblems(key, written, solanaAddress))
  if (selector.kind === "funds") problems.push(...fundsProblems(selector))
  if (problems.length > 0) return { problems }
  const lists = keys.flatMap(([path, written]): ReadonlyArray<ListUse> =>
    isListReference(written) ? [{ list: written.list, path, field: [path], ...addressListFormat(solanaAddress) }] : [],
  )
  const shape =
    selector.kind === "funds"
      ? { fields: selector.long_window === undefined ? FUNDS : FUNDS_WITH_PEAKS }
      : { fields: withIncluded(selector), hints: HINTS, ...(includesPayment(selector) && { paymentId: PAYMENT_ID }) }
  return { ...shape, identity: ["block.hash", "transaction.hash"], lists }
}
