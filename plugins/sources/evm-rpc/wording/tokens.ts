/*
 * Words transfers and approvals of ERC-20 and ERC-721 tokens. Theirs are the only arguments that are known to be in a
 * token's unit, apart from Permit2's approvals and USDT's `Issue`, which are worded here too.
 *
 * `tokenActionOf` recognises the event or call by its signature, tells an NFT's id from an amount, and scales the
 * amount by the token's decimals. A token chooses its own symbol, so a symbol is never trusted: it is quoted if it is
 * more than a word, and marked "unverified" if nothing vouches for the contract.
 *
 * For example, a transfer of 1500000000 of USDC, which has 6 decimals, reads "1,500 USDC from Alice to Bob". If the
 * decimals are unknown, the amount is given in "base units". An approval of 2^256 − 1 reads "Alice lets Bob spend
 * unlimited USDC", and one of 0 reads "Alice no longer lets Bob spend its tokens".
 */
import {
  counted,
  formatAmount,
  formatTime,
  harmless,
  type WordedAmount,
  type WordedEvent,
  type WordedField,
} from "../../../../core/plugin/index.ts"
import { addressValue, isId, plainValue, type Value } from "../../../shared/worded-values.ts"
import { PERMIT2, PERMIT2_EVENTS, UNLIMITED } from "../wire/approvals.ts"
import { amountValue, type Context } from "./context.ts"
import type { Call, Log, Token } from "./event.ts"

/** Whether a signature moves tokens or allows it. Its last two arguments are who gets them, and how many or which. */
const ACTIONS: Readonly<Record<string, "transfer" | "approval">> = {
  "event Transfer(address,address,uint256)": "transfer",
  "event Approval(address,address,uint256)": "approval",
  "call transfer(address,uint256)": "transfer",
  "call transferFrom(address,address,uint256)": "transfer",
  "call approve(address,uint256)": "approval",
}

/**
 * A token's symbol for a message. One that is more than a word is quoted, so that it cannot pass for a part of the
 * sentence.
 */
const symbolOf = (token: Token | undefined): string | undefined => {
  const symbol = harmless(token?.symbol ?? "", 32)
  if (symbol === "") return undefined
  return /^\$?[A-Za-z0-9][\w.+₮-]*$/.test(symbol) && /[A-Za-z]/.test(symbol)
    ? symbol
    : `"${symbol.replaceAll('"', "'")}"`
}

/** Puts "unverified" before a token's symbol if nothing vouches for the token. */
export const markUnverified = <T extends Token | undefined>(token: T, contract: string | null, context: Context): T =>
  symbolOf(token) === undefined || (contract !== null && context.isVerified(contract))
    ? token
    : { ...token, symbol: `unverified ${token!.symbol}` }

const contractOf = (event: Log | Call): string => (event.kind === "event" ? event.address : event.to)

const ownToken = (event: Log | Call, context: Context) =>
  context.selected.hasList ? event.token : markUnverified(event.token, contractOf(event), context)

const unitOf = (token: Token | undefined): string =>
  typeof token?.decimals === "number" ? (symbolOf(token) ?? "tokens") : "base units"

/** Words an amount of a token, as in `1,500 USDC`, or for an allowance also `unlimited USDC`. */
export const tokenAmountText = (value: bigint, token: Token | undefined, isAllowance: boolean): string => {
  const decimals = token?.decimals ?? 0
  // With very many decimals, a large number is a small amount.
  const isLarge = value >= UNLIMITED.least && value >= 10n ** BigInt(Math.min(decimals + 9, 76))
  return isAllowance && (isLarge || value === UNLIMITED.of96Bits)
    ? `unlimited ${symbolOf(token) ?? "tokens"}`
    : `${formatAmount(value, decimals)} ${unitOf(token)}`
}

/**
 * The note after an amount that names the token's contract. It is empty if the operator has named the contract after
 * its symbol.
 */
export const tokenNote = (contract: string, token: Token | undefined, context: Context): string =>
  typeof token?.decimals === "number" && context.nameOf(contract) === unitOf(token)
    ? ""
    : `(token ${addressValue("", contract, context).short})`

/** What a contract says of itself. */
export const tokenFields = (token: Token | undefined): ReadonlyArray<WordedField> => {
  const name = harmless(token?.name ?? "", 100)
  const parts = [
    symbolOf(token),
    name && `"${name}"`,
    typeof token?.decimals === "number" && counted(token.decimals, "decimal"),
  ].filter(Boolean)
  return parts.length === 0 ? [] : [{ name: "Token metadata", value: parts.join(", ") }]
}

export interface TokenAction {
  readonly text: string
  readonly values: ReadonlyArray<Value>
  /** Set for a transfer of an amount. */
  readonly amount?: WordedAmount
  /** Whether the amount is in whole tokens. */
  readonly hasDecimals: boolean
}

const isNonFungible = ({ kind, signature, args }: Log | Call, { selected }: Context): boolean => {
  const name = Object.keys(args).at(-1)!
  const forms = selected.items.filter((item) => item.signature === signature && item.parameters.at(-1)!.name === name)
  return kind === "event" && forms.length === 1 ? forms[0]!.parameters.at(-1)!.indexed : isId(name)
}

const amountOf = (event: Log | Call, decimals: number | null, context: Context): WordedAmount => {
  const [name, value] = Object.entries(event.args).at(-1)!
  const unitPath = event.kind === "event" ? "address" : "to"
  const contract = contractOf(event)
  const { items, contract: only } = context.selected
  return {
    value: BigInt(value as string),
    decimals: decimals ?? 0,
    unit: unitOf(ownToken(event, context)),
    token: contract,
    note: tokenNote(contract, event.token, context),
    path: items.length === 1 ? `args.${name}` : undefined,
    unitPath: only === contract.toLowerCase() ? undefined : unitPath,
  }
}

/** Reads an event or call as a transfer or an approval of tokens; undefined if it is neither. */
export const tokenActionOf = (
  event: Log | Call,
  args: ReadonlyArray<Value>,
  context: Context,
): TokenAction | undefined => {
  const action = ACTIONS[`${event.kind} ${event.signature}`]
  // The `to` of a delegate call is not the token, but its code.
  if (action === undefined || (event.kind === "call" && /^(delegatecall|callcode)$/.test(event.via ?? "")))
    return undefined
  const [to, last] = args.slice(-2) as [Value, Value]
  const caller =
    event.kind === "call" && event.from !== null ? addressValue("", event.from, context).short : "an unknown sender"
  const from = args.length === 3 ? args[0]!.short : caller
  const say = (what: string, verb: string) =>
    action === "transfer" ? `${what} from ${from} to ${to.short}` : `${from} lets ${to.short} ${verb} ${what}`
  if (isNonFungible(event, context)) {
    const id = plainValue(last.name, Object.values(event.args).at(-1) as string)
    return { text: say(`NFT #${id.short}`, "move"), values: args.with(args.length - 1, id), hasDecimals: false }
  }
  const decimals = event.token?.decimals ?? null
  const amount = amountOf(event, decimals, context)
  const value = amountValue(last.name, amount)
  const result = { values: args.with(args.length - 1, value), hasDecimals: decimals !== null }
  if (action === "transfer") return { ...result, text: say(value.short, "spend"), amount }
  if (amount.value === 0n) return { ...result, text: `${from} no longer lets ${to.short} spend its tokens` }
  return { ...result, text: say(tokenAmountText(amount.value, ownToken(event, context), true), "spend") }
}

/** Names the sender of an included transaction, unless that is the holder, who comes first in the log. */
export const sentBy = ({ transaction, args }: Log, context: Context): string =>
  transaction?.from && transaction.from !== Object.values(args)[0]
    ? `, in a transaction by ${addressValue("", transaction.from, context).short}`
    : ""

/** Words the `Issue` log with which USDT mints; undefined for any other log. */
export const wordIssue = (log: Log, context: Context): WordedEvent | undefined => {
  if (log.signature !== "Issue(uint256)" || typeof log.token?.decimals !== "number") return undefined
  const amount = amountOf(log, log.token.decimals, context)
  const value = amountValue("Amount", amount)
  return {
    text: `${value.short} issued ${amount.note}`.trimEnd() + sentBy(log, context),
    fields: [addressValue("Token", log.address, context), value],
    amount,
  }
}

/** An expiry from this time on, in the year 2286, is worded as having no end. */
const NEVER = 1e10

/** Words an approval of Permit2; undefined for any other log. */
export const wordPermit2 = (log: Log, args: ReadonlyArray<Value>, context: Context): WordedEvent | undefined => {
  if (!PERMIT2_EVENTS.includes(log.signature)) return undefined
  const [, token, , amount, expiry] = Object.values(log.args) as ReadonlyArray<string>
  const contract = addressValue("Contract", log.address, context)
  const until = Number(expiry) >= NEVER ? "with no end" : `until ${formatTime(Number(expiry) * 1000)}`
  const parts = [
    `${log.name} on ${PERMIT2.includes(log.address) ? "Permit2" : contract.short}:`,
    `${args[0]!.short} lets ${args[2]!.short} spend ${tokenAmountText(BigInt(amount!), markUnverified(log.token, token!, context), true)}`,
    tokenNote(token!, log.token, context),
    expiry === "0" ? "in this block only" : until,
  ]
  return { text: parts.filter(Boolean).join(" ") + sentBy(log, context), fields: [contract, ...args] }
}
