import type { WordedEvent, WordedField } from "../../../../core/plugin/index.ts"
import { addressValue, valuesOf } from "../../../shared/worded-values.ts"
import { logsCoin } from "../wire/coin-logs.ts"
import { coinAmount, coinValue, type Context } from "./context.ts"
import type { Call, Log, Payment } from "./event.ts"
import { calledBy } from "./known.ts"

/* Words transactions and native transfers. */

/** Starts the sentence of what has not taken effect. */
export const stateOf = ({ block, status }: Call | Payment): "Pending" | "Failed" | undefined =>
  block === undefined ? "Pending" : status === "reverted" ? "Failed" : undefined

const VIA: Readonly<Record<string, string>> = {
  call: "a call by a contract",
  staticcall: "a static call by a contract",
  delegatecall: "a delegate call",
  callcode: "a delegate call (callcode)",
  create: "the creation of a contract",
  selfdestruct: "a contract's self-destruct",
}

export const viaFields = ({ via = "" }: Call | Payment): ReadonlyArray<WordedField> =>
  VIA[via] === undefined ? [] : [{ name: "Via", value: VIA[via] }]

/**
 * Words the `SafeReceived` log with which a Safe says that it was paid. Anybody could log that, so it is undefined
 * unless the selector watches exactly one contract.
 */
export const wordReceived = ({ signature, address, args }: Log, context: Context): WordedEvent | undefined => {
  if (signature !== "SafeReceived(address,uint256)" || context.selected.contract === undefined) return undefined
  const [sender, wei] = Object.values(args) as [string, string]
  const from = addressValue("From", sender, context)
  const to = addressValue("To", address, context)
  const value = coinValue("Amount", wei, context)
  const path = context.selected.items.length === 1 ? `args.${Object.keys(args)[1]}` : undefined
  return {
    text: `${value.short} from ${from.short} to ${to.short}`,
    fields: [from, to, value],
    amount: { ...coinAmount(wei, context), path },
  }
}

/** Words the `Transfer` with which a chain logs a payment of its own coin. Returns undefined for any other log. */
export const wordCoinLog = ({ signature, address, args }: Log, context: Context): WordedEvent | undefined => {
  if (signature !== "Transfer(address,address,uint256)" || !logsCoin(address.toLowerCase())) return undefined
  const [sender, receiver, wei] = Object.values(args) as [string, string, string]
  const from = addressValue("From", sender, context)
  const to = addressValue("To", receiver, context)
  const value = coinValue("Amount", wei, context)
  const { items, contract } = context.selected
  return {
    text: `${value.short} from ${from.short} to ${to.short}`,
    fields: [from, to, value],
    amount: {
      ...coinAmount(wei, context),
      path: items.length === 1 ? `args.${Object.keys(args)[2]}` : undefined,
      unitPath: contract === undefined ? "address" : undefined,
    },
  }
}

export const wordPayment = (payment: Payment, context: Context): WordedEvent => {
  const address = (name: string, value: string | null | undefined) =>
    value ? addressValue(name, value, context) : undefined
  const from = address("From", payment.from)
  const to = address("To", payment.to)
  const creates = address("Creates", payment.creates)
  const wei = payment.value ?? "0"
  const value = coinValue("Amount", wei, context)
  const input = payment.input ?? "0x"
  const called = to !== undefined && input.length >= 10 ? calledBy(payment.to!, input, context) : undefined
  const sender = from?.short ?? (payment.via === "withdrawal" ? "a validator's withdrawal" : "an unknown sender")
  const paying = wei === "0" ? "" : ` with ${value.short}`
  const state = stateOf(payment)
  const opening = (noun: string) => (state === undefined ? noun : `${state} ${noun.toLowerCase()}`)
  const text = () => {
    if (to === undefined) return `${opening("Deployment")} of ${creates?.short ?? "a contract"} by ${sender}${paying}`
    if (called !== undefined) return `${opening("Call")} of ${called.text} on ${to.short} by ${sender}${paying}`
    return `${state === undefined ? "" : `${state} transfer of `}${value.short} from ${sender} to ${to.short}`
  }
  return {
    text: text(),
    fields: [
      ...[from, to, creates, wei === "0" ? undefined : value].filter((field) => field !== undefined),
      ...(called?.values ?? []),
      ...(input === "0x" ? [] : valuesOf("Input", input, { kind: "bytes" }, context)),
      ...viaFields(payment),
    ],
    amount: coinAmount(wei, context),
  }
}
