/*
 * Words the samples of calls that wait in a timelock, a governor or another queue. Whoever reads the message has
 * limited time to stop a harmful call, and a long message is cut at its end, so the order of the sentences matters.
 *
 * The first sentence says what the call would do: its effects, if those were found, or else the calls themselves. A
 * lone upgrade or change of control is always named directly. Then come the time from which it can run, who sent it,
 * its id, and who can cancel it. For a call that has ended, the first sentence says how, such as "was cancelled".
 *
 * For example, a timelock with 5 cancellers schedules an upgrade with a delay of 2 days. The message begins with the
 * upgrade, gives both the delay and the date, and names 3 of the cancellers.
 */
import {
  firstFew,
  formatCount,
  formatTime,
  harmless,
  shortHex,
  type WordedEvent,
} from "../../../../core/plugin/index.ts"
import { addressValue, plainValue } from "../../../shared/worded-values.ts"
import { effectOf } from "../standards/effects.ts"
import { secondsText } from "./calls.ts"
import type { Context } from "./context.ts"
import type { WaitingEvent } from "./event.ts"
import { ownWords } from "./governance.ts"
import { cancellersOf } from "./vocabulary.ts"
import { wordContent } from "./waiting-content.ts"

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
    return `It can run only if it passes the vote, which ends ${voteEndText(BigInt(details.vote_end ?? 0))}`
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

/** The fields of the first few who can cancel a call that still waits at a contract. The console looks for their name. */
export const cancellerFields = ({ waiting }: WaitingEvent, queue: string, context: Context) => {
  const all = waiting.ended === null ? cancellersOf(queue, context) : []
  const shown = all.slice(0, 3).map((address) => addressValue("Canceller", address, context))
  return all.length > 3 ? [...shown, plainValue("Canceller", `and ${all.length - 3} more`)] : shown
}

/** The sentence that ties the alarms of a call's run to its story; none if the call did not page, or its run is not known. */
export const announcedText = ({ waiting, transaction }: WaitingEvent): ReadonlyArray<string> =>
  waiting.ended === "run" && waiting.pages && !waiting.is_new && transaction
    ? [`The alarms that it has set off in transaction ${shortHex(transaction.hash)} were announced here`]
    : []

const UNKNOWN = "whose content is not known"

/** The first sentence. `that` says what the calls do, unless they have ended. */
const leadText = (
  { waiting: { queue, stage, ended, is_new: isNew, details } }: WaitingEvent,
  place: string,
  that: string,
): string => {
  const isProposal = queue === "governor"
  const [what, made] = isProposal ? [`proposal to ${place}`, "made"] : [`call in ${place}`, "scheduled"]
  const ending = details.may_have_run === true ? "was run or cancelled" : ENDINGS[ended ?? ""]
  if (ended !== null && isNew) return `A ${what} was ${made}, and ${ending} soon after`
  if (ended !== null) return `The ${what} ${ending}`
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
  const content = wordContent(event, calls ?? [], context)
  const { deeds, judged } = content
  const { title } = waiting.details
  const whole = new Map(content.addresses.map((one) => [one.value, one]))
  for (const { value } of [contract, ...senders]) whole.delete(value)
  // A message is cut at its end, so the harm comes first. A lone change of control or code names it best by itself.
  const kind = calls?.length === 1 && calls[0]!.via === "call" ? effectOf(calls[0]!.input)?.[1].kind : undefined
  const leadsWithCalls = kind === "control" || kind === "upgrade" || !judged?.effects
  const lead = leadText(event, contract.short, calls ? `that ${leadsWithCalls ? deeds : judged.effects}` : UNKNOWN)
  const sent = senders.map(({ name, short }) => `${isOpen ? name : `It had been ${name.toLowerCase()}`} ${short}`)
  const open = [
    dueText(event),
    ...sent,
    leadsWithCalls && judged && verdict!.findings.length > 1 && `It ${judged.effects}`,
    judged?.run,
    idText([key], waiting.address, context),
    !leadsWithCalls && content.otherDeeds,
  ]
  const ended = [calls ? content.ending : `It was one ${UNKNOWN}`, ...announcedText(event), ...sent]
  return {
    text: [
      lead,
      ...(isOpen ? open : ended).filter(Boolean),
      ...(typeof title === "string" ? ownWords(title) : []),
    ].join(". "),
    ...content.marks,
    fields: [
      contract,
      plainValue("Id", harmless(key, 100)),
      ...senders,
      ...whole.values(),
      ...cancellerFields(event, waiting.address, context),
    ],
  }
}
