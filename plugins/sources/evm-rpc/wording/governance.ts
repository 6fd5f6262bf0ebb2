import { formatTime, harmless, type WordedEvent } from "../../../../core/plugin/index.ts"
import { addressValue, type Value } from "../../../shared/worded-values.ts"
import { announcesCalls } from "../wire/calls/announced.ts"
import { BY_MODULE, BY_OWNERS } from "../wire/calls/safe.ts"
import { secondsText, wordCalls, wordSafeTransaction } from "./calls.ts"
import type { Context } from "./context.ts"
import type { Log } from "./event.ts"

/* Words the events of Safes, timelocks and governors that have `calls`. */

const TITLE_LENGTH = 120

const UNQUEUED =
  "Its queue never showed this transaction, so it was signed elsewhere, or proposed since the queue was last read"

/** The sentence that quotes the start of a proposal's description, if it has one. It comes last, because it need not be true. */
export const ownWords = (description: string): ReadonlyArray<string> => {
  const title = harmless(description.replace(/^[#\s]+/, ""), TITLE_LENGTH).replaceAll(/["“”]/g, "'")
  return title === "" ? [] : [`Its own words: "${title}"`]
}

/** When a scheduled call can run. Its event ends with a delay or a time. */
const dueText = ({ name, block }: Log, last: bigint): string => {
  const now = typeof block?.timestamp === "number" ? BigInt(block.timestamp) : null
  const [delay, time] = name === "CallScheduled" ? [last, now && now + last] : [now && last - now, last]
  return (
    [
      ...(delay === null ? [] : [delay > 0n ? `in ${secondsText(delay)}` : "at once"]),
      ...(time === null || time > 1e11 ? [] : [`from ${formatTime(Number(time) * 1000)}`]),
    ].join(", ") || "later"
  )
}

const sentenceOf = (log: Log, place: string, that: string, context: Context): string => {
  const args = Object.values(log.args) as ReadonlyArray<string>
  const short = (address: string) => addressValue("", address, context).short
  switch (log.name) {
    case "ExecutionSuccess":
      return `${place} ran a transaction ${that}`
    case "ExecutionFailure":
      return `${place} failed to run a transaction ${that}`
    case "ExecutionFromModuleSuccess":
      return `The module ${short(args[0]!)} made ${place} run a transaction ${that}`
    case "ExecutionFromModuleFailure":
      return `The module ${short(args[0]!)} failed to make ${place} run a transaction ${that}`
    case "CallScheduled":
    case "QueueTransaction":
      return `${place} scheduled a call ${that}. It can run ${dueText(log, BigInt(args.at(-1)!))}`
    case "ProposalCreated":
      return [`${short(args[1]!)} made a proposal to ${place} ${that}`, ...ownWords(args[8]!)].join(". ")
    default:
      return `${place} ran a call ${that}`
  }
}

/** Words an event whose `calls` a Safe has run, or a timelock or governor announces. Undefined for any other event. */
export const wordGovernance = (log: Log, args: ReadonlyArray<Value>, context: Context): WordedEvent | undefined => {
  const { calls, signature, address, transaction } = log
  if (calls === undefined || !(announcesCalls(signature) || [...BY_OWNERS, ...BY_MODULE].includes(signature)))
    return undefined
  const { made = [], refunds } = Object.groupBy(calls ?? [], ({ via }) => (via === "refund" ? "refunds" : "made"))
  const deeds = calls && (BY_OWNERS.includes(signature) ? wordSafeTransaction : wordCalls)(made, address, context)
  const refund = refunds && wordCalls(refunds, address, context)
  const contract = addressValue("Contract", address, context)
  const that = deeds === null ? "whose content is not known" : `that ${deeds.text}`
  const addresses = [...(deeds?.addresses ?? []), ...(refund?.addresses ?? [])]
  const whole = new Map(addresses.map((one) => [one.value, one]))
  whole.delete(contract.value)
  // A Safe's `payment` is its refund for gas. A zero would read as if the transaction had paid nothing.
  const shown = BY_OWNERS.includes(signature) && args[1]?.value === "0" ? args.slice(0, 1) : args
  return {
    text: [
      sentenceOf(log, contract.short, that, context),
      ...(log.unqueued ? [UNQUEUED] : []),
      ...(refund ? [`As a refund for gas, it ${refund.text}`] : []),
      ...(transaction?.from ? [`Sent by ${addressValue("", transaction.from, context).short}`] : []),
    ].join(". "),
    fields: [contract, ...whole.values(), ...shown.filter(({ value }) => value !== "" && !whole.has(value))],
  }
}
