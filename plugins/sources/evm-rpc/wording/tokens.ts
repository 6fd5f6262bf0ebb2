import { harmless, type WordedAmount, type WordedField } from "../../../../core/plugin/index.ts"
import { addressValue, isId, plainValue, type Value } from "../../../shared/worded-values.ts"
import { amountValue, type Context } from "./context.ts"
import type { Call, Log, Token } from "./event.ts"

/* Transfers and approvals of ERC-20 and ERC-721 tokens: the only arguments that are known to be in a token's unit. */

/** Wallets approve 2^256 - 1, and some tokens count down from there. */
const UNLIMITED = 2n ** 255n

/** Whether a signature moves tokens or allows it. Its last two arguments are who gets them, and how many or which. */
const ACTIONS: Readonly<Record<string, "transfer" | "approval">> = {
  "event Transfer(address,address,uint256)": "transfer",
  "event Approval(address,address,uint256)": "approval",
  "call transfer(address,uint256)": "transfer",
  "call transferFrom(address,address,uint256)": "transfer",
  "call approve(address,uint256)": "approval",
}

/** A symbol that is more than a word is quoted, so that it cannot pass for a part of the sentence. */
const symbolOf = (token: Token | undefined): string | undefined => {
  const symbol = harmless(token?.symbol ?? "", 32)
  if (symbol === "") return undefined
  return /^\$?[A-Za-z0-9][\w.+₮-]*$/.test(symbol) && /[A-Za-z]/.test(symbol)
    ? symbol
    : `"${symbol.replaceAll('"', "'")}"`
}

/** What a contract says of itself. */
export const tokenFields = (token: Token | undefined): ReadonlyArray<WordedField> => {
  const name = harmless(token?.name ?? "", 100)
  const parts = [
    symbolOf(token),
    name && `"${name}"`,
    typeof token?.decimals === "number" && `${token.decimals} decimals`,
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
  const [unitPath, contract] = event.kind === "event" ? ["address", event.address] : ["to", event.to]
  const unit = decimals === null ? "base units" : (symbolOf(event.token) ?? "tokens")
  const { items, contract: only } = context.selected
  return {
    value: BigInt(value as string),
    decimals: decimals ?? 0,
    unit,
    // Only a name that the operator gave vouches for a symbol.
    note:
      decimals !== null && context.nameOf(contract) === unit
        ? ""
        : `(token ${addressValue("", contract, context).short})`,
    path: items.length === 1 ? `args.${name}` : undefined,
    unitPath: only === contract.toLowerCase() ? undefined : unitPath,
  }
}

/** Undefined unless the event or call is a transfer or an approval. */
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
  const unlimited = `unlimited ${symbolOf(event.token) ?? "tokens"}`
  return { ...result, text: say(amount.value >= UNLIMITED ? unlimited : value.short, "spend") }
}
