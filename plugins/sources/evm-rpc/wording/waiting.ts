/* Words the samples of calls that wait in a timelock, a governor or another queue. */
import {
  firstFew,
  formatCount,
  formatTime,
  harmless,
  type JsonObject,
  shortHex,
  type WordedEvent,
} from "../../../../core/plugin/index.ts"
import { addressValue, plainValue } from "../../../shared/worded-values.ts"
import type { QueueName } from "../selectors/queue.ts"
import type { CallVerdict } from "../selectors/verdict.ts"
import { effectOf } from "../standards/effects.ts"
import { secondsText, wordCalls } from "./calls.ts"
import type { Context } from "./context.ts"
import type { Block, MadeCall } from "./event.ts"
import { ownWords } from "./governance.ts"
import { wordVerdict } from "./verdict.ts"
import { cancellersOf } from "./vocabulary.ts"

/** The JSON of a waiting call's sample. */
export type WaitingEvent = {
  readonly key: string
  readonly waiting: {
    readonly queue: QueueName
    readonly address: string
    readonly executor: string
    readonly sender: string | null
    readonly relayer: string | null
    readonly stage: string
    readonly ended: string | null
    readonly runs_from: number | null
    readonly runs_until: number | null
    readonly is_new: boolean
    readonly pages: boolean
    readonly details: JsonObject
  }
  readonly calls: ReadonlyArray<MadeCall> | null
  readonly verdict: CallVerdict | null
  readonly transaction?: { readonly hash: string } | null
  readonly block: Block
}

export const ENDINGS: Readonly<Record<string, string>> = {
  cancelled: "was cancelled",
  defeated: "was defeated",
  expired: "has expired",
  replaced: "was replaced",
  run: "was run",
}

/**
 * The least value that is taken for a time, since a governor counts in blocks or in seconds. No chain has as many
 * blocks as there were seconds in the year 2017.
 */
const LEAST_TIME = 1_500_000_000n

const voteEndText = (end: bigint): string =>
  end >= LEAST_TIME && end < 1e11 ? `at ${formatTime(Number(end) * 1000)}` : `with block ${formatCount(Number(end))}`

/** The sentence that says when a call can run. */
export const dueText = ({
  waiting: { stage, runs_from: from, runs_until: until, details },
  block,
}: WaitingEvent): string => {
  const end = until === null ? "" : `, until ${formatTime(until * 1000)}`
  if (stage === "proposed")
    return `It can run only if it passes the vote, which ends ${voteEndText(BigInt(String(details["vote_end"] ?? 0)))}`
  if (stage === "approved") return "It can run once it has been queued in its timelock, and has waited there"
  const isOverdue = from !== null && (block.timestamp ?? 0) - from > 86_400
  if (stage === "ready")
    return `It can run now${isOverdue ? `, as it could since ${formatTime(from * 1000)}` : ""}${end}`
  if (from === null) return "It can run after the delay of its timelock"
  const delay = block.timestamp === null ? "" : `in ${secondsText(BigInt(from - block.timestamp))}, `
  return `It can run ${delay}from ${formatTime(from * 1000)}${end}`
}

/** The sentence that names a call by its ids, and says who can cancel it in the contract at which it waits. */
export const idText = (ids: ReadonlyArray<string>, queue: string, context: Context): string => {
  const named = `Its ${ids.length === 1 ? "id is" : "ids are"} ${firstFew(ids, 2, (id) => harmless(id, 100))}`
  const cancellers = cancellersOf(queue, context).map((address) => addressValue("", address, context).short)
  return cancellers.length === 0 ? named : `${named}, and it can be cancelled by ${firstFew(cancellers, 3)}`
}

/** The sentence that ties the alarms of a call's run to its story; none if the call did not page, or its run is not known. */
export const announcedText = ({ waiting, transaction }: WaitingEvent): ReadonlyArray<string> =>
  waiting.ended === "run" && waiting.pages && !waiting.is_new && transaction
    ? [`The alarms that it has set off in transaction ${shortHex(transaction.hash)} were announced here`]
    : []

/** The kinds of well-known functions whose whole effect one finding tells. */
const PLAIN_KINDS = new Set<string | undefined>(["control", "upgrade", "transfer"])

/** Whether the one effect of a call and its decoded content say the same, so that a message needs only one of them. */
export const isOneDeed = ({ calls, verdict }: WaitingEvent): boolean => {
  const [deed, ...others] = calls?.filter(({ to }, i) => calls[i + 1]?.through !== to) ?? []
  if (deed?.via !== "call" || others.length > 0 || verdict?.findings.length !== 1) return false
  return deed.input === "0x" || (deed.value === "0" && PLAIN_KINDS.has(effectOf(deed.input)?.[1].kind))
}

/** The start of a title: the worst effect of a call, or else what it does. */
export const headlineOf = (worst: string | null | undefined, deeds: string | undefined) => {
  const text = worst ?? deeds?.split("; ")[0]
  return text === undefined ? {} : { headline: text[0]!.toUpperCase() + text.slice(1) }
}

/** The first sentence. `that` says what the calls do. */
const leadText = (
  { waiting: { queue, stage, ended, is_new: isNew, details } }: WaitingEvent,
  place: string,
  that: string,
): string => {
  const isProposal = queue === "governor"
  const [what, made] = isProposal ? [`proposal to ${place}`, "made"] : [`call in ${place}`, "scheduled"]
  const ending = details["may_have_run"] === true ? "was run or cancelled" : ENDINGS[ended ?? ""]
  if (ended !== null && isNew) return `A ${what} was ${made}, and ${ending} soon after. It was one ${that}`
  if (ended !== null) return `The ${what} ${ending}. It was one ${that}`
  if (!isProposal) return `${place} scheduled a call ${that}`
  return stage === "proposed"
    ? `A proposal was made to ${place} ${that}`
    : `The vote has passed a proposal to ${place} ${that}`
}

export const wordWaiting = (event: WaitingEvent, context: Context): WordedEvent => {
  const { key, waiting, calls, verdict } = event
  const contract = addressValue("Contract", waiting.address, context)
  const isOpen = waiting.ended === null
  const isProposal = waiting.queue === "governor"
  const by = (role: string, address: string | null) => (address ? [addressValue(`${role} by`, address, context)] : [])
  // Who has run or cancelled a call is not known, and must not be mistaken for who has sent it.
  const senders = [
    ...by(isProposal ? "Proposed" : isOpen ? "Sent" : "Scheduled", waiting.sender),
    ...by("Relayed", isOpen ? waiting.relayer : null),
  ]
  const deeds = calls && wordCalls(calls, waiting.executor, context)
  const worded = verdict && wordVerdict(verdict, context)
  const judged = isOpen ? worded : null
  const { title } = waiting.details
  const whole = new Map([...(deeds?.addresses ?? []), ...(judged?.addresses ?? [])].map((one) => [one.value, one]))
  for (const { value } of [contract, ...senders]) whole.delete(value)
  // A message is cut at its end, so the harm comes first. A lone change of control or code names it best by itself.
  const kind = calls?.length === 1 && calls[0]!.via === "call" ? effectOf(calls[0]!.input)?.[1].kind : undefined
  const [first, other] =
    kind === "control" || kind === "upgrade" || !judged?.effects
      ? [deeds?.text, judged?.effects]
      : [judged.effects, deeds?.text]
  const second = isOneDeed(event) ? undefined : other
  return {
    text: [
      leadText(event, contract.short, first ? `that ${first}` : "whose content is not known"),
      ...(isOpen ? [dueText(event)] : announcedText(event)),
      ...senders.map(({ name, short }) => `${isOpen ? name : `It had been ${name.toLowerCase()}`} ${short}`),
      ...(second && second === judged?.effects ? [`It ${second}`] : []),
      ...(judged === null ? [] : [judged.run]),
      ...(isOpen ? [idText([key], waiting.address, context)] : []),
      ...(second && second === deeds?.text ? [`It ${second}`] : []),
      ...(typeof title === "string" ? ownWords(title) : []),
    ].join(". "),
    ...headlineOf(worded?.worst, deeds?.text),
    fields: [contract, plainValue("Id", harmless(key, 100)), ...senders, ...whole.values()],
    isProgress: true,
  }
}
