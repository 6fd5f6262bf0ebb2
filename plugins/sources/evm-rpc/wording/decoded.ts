import { parseAbiParameters } from "viem/utils"
import { counted, formatCount, type WordedEvent } from "../../../../core/plugin/index.ts"
import { addressValue, summaryOf, type Value, valuesOf } from "../../../shared/worded-values.ts"
import { nameParameters, recordOf } from "../wire/abi.ts"
import { coinAmount, coinValue, type Context } from "./context.ts"
import type { Call, Decoded, Event, Log } from "./event.ts"
import { wordGovernance } from "./governance.ts"
import { meaningOf } from "./known.ts"
import { stateOf, viaFields, wordCoinLog, wordReceived } from "./payments.ts"
import { sentBy, tokenActionOf, wordIssue, wordPermit2 } from "./tokens.ts"
import { roleNamer } from "./vocabulary.ts"

/* Words logs and calls. The types of their arguments come from the signature, so the monitor may be gone. */

export const argumentsOf = (
  { name, signature, args }: Decoded,
  contract: string,
  context: Context,
): ReadonlyArray<Value> => {
  const types = signature.slice(name.length + 1, -1)
  if (types === "") return []
  return valuesOf("", args, recordOf(nameParameters(parseAbiParameters(types))), context).map(
    roleNamer(contract, context),
  )
}

const withDetail = (text: string, detail: string): string => (detail === "" ? text : `${text}: ${detail}`)

export const wordLog = (log: Log, context: Context): WordedEvent => {
  const args = argumentsOf(log, log.address, context)
  const own =
    wordGovernance(log, args, context) ??
    wordPermit2(log, args, context) ??
    wordIssue(log, context) ??
    wordCoinLog(log, context) ??
    wordReceived(log, context)
  if (own !== undefined) return own
  const action = tokenActionOf(log, args, context)
  const contract = addressValue(action === undefined ? "Contract" : "Token", log.address, context)
  const { text = summaryOf(args), values = args } = action ?? meaningOf(log, args, context) ?? {}
  return {
    text:
      (action?.hasDecimals && action.amount
        ? `${text} ${action.amount.note}`.trimEnd()
        : withDetail(`${log.name} on ${contract.short}`, text)) + (action === undefined ? "" : sentBy(log, context)),
    fields: [contract, ...values],
    amount: action?.amount,
  }
}

const SHOWN_LOGS = 3

/**
 * Words each list of an event's other logs: their count for the sentence, and the first few for a field. A name that
 * begins with `_` hides its list.
 */
export const logValues = ({ logs = {} }: Event, context: Context): ReadonlyArray<Value> =>
  Object.entries(logs)
    .filter(([name]) => !name.startsWith("_"))
    .map(([name, list]) => {
      if (list === null) return { name, value: "unknown", short: "unknown" }
      if (list.length === 0) return { name, value: "no such log in the transaction", short: "missing" }
      const selected = { ...context.selected, items: context.selected.logs?.get(name) ?? [], contract: undefined }
      const shown = list
        .slice(0, SHOWN_LOGS)
        .map((log) => wordLog({ ...log, kind: "event" }, { ...context, selected }).text)
      const more = list.length > SHOWN_LOGS ? [`and ${formatCount(list.length - SHOWN_LOGS)} more`] : []
      const short = counted(list.length, "log")
      return { name, value: [...shown, ...more].join("; "), short }
    })

export const wordCall = (call: Call, context: Context): WordedEvent => {
  const args = argumentsOf(call, call.to, context)
  const action = tokenActionOf(call, args, context)
  const contract = addressValue(action === undefined ? "Contract" : "Token", call.to, context)
  const caller = call.from === null ? [] : [addressValue("Caller", call.from, context)]
  // A delegate call only shows the value of its caller.
  const wei = call.via === "delegatecall" || call.via === "callcode" ? "0" : (call.value ?? "0")
  const paid = wei === "0" ? [] : [coinValue("Paid", wei, context)]
  const state = stateOf(call)
  const head = [
    `${state === undefined ? "Call" : `${state} call`} of ${call.name} on ${contract.short}`,
    ...caller.map(({ short }) => `by ${short}`),
    ...paid.map(({ short }) => `with ${short}`),
  ]
  return {
    text: withDetail(head.join(" "), action?.text ?? summaryOf(args)),
    fields: [contract, ...caller, ...paid, ...(action?.values ?? args), ...viaFields(call)],
    amount: action?.amount ?? coinAmount(wei, context),
  }
}
