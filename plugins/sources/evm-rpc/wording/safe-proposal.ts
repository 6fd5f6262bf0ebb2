/* Words the samples of a Safe's queue. */
import { firstFew, formatAmount, type WordedEvent } from "../../../../core/plugin/index.ts"
import { addressValue, plainValue } from "../../../shared/worded-values.ts"
import type { SafeDetails } from "../selectors/queue-details.ts"
import { ZERO_ADDRESS } from "../wire/values.ts"
import { wordCalls } from "./calls.ts"
import type { Context } from "./context.ts"
import type { WaitingEvent } from "./event.ts"
import { schedulingIn, wordContent } from "./waiting-content.ts"
import { announcedText, cancellerFields, dueText, ENDINGS as IN_TIMELOCK, idText } from "./waiting.ts"

const MAX_SHOWN = 3

const ENDINGS: Readonly<Record<string, string>> = {
  run: "was run",
  replaced: "was replaced by another with its nonce",
  cancelled: "was deleted from Safe's service, although its signatures stay valid until its nonce is used",
}

/** Says how a proposal has ended. `timelock` names the one in which it schedules a call, if it does. */
const endingText = (ended: string | null, details: SafeDetails, timelock: string | undefined): string | undefined => {
  if (details.has_failed) return "was run, but failed, so it has only used up its nonce"
  if (details.may_have_run) return "was run or replaced"
  return ended === "run" && timelock !== undefined
    ? `was run, but that only scheduled its call, which now waits in ${timelock}`
    : ENDINGS[ended ?? ""]
}

const stateText = (
  { signers, approver, threshold, nonce, safe_nonce: next }: SafeDetails,
  stage: string,
  nameOf: (address: string) => string,
) => {
  const turn = `nonce ${formatAmount(BigInt(nonce))}`
  const coming = approver ? `, but a signed proposal to ${nameOf(approver)} approves it` : ""
  if (signers.length === 0)
    return `It has no valid signature of an owner, and needs ${threshold} to run at ${turn}${coming}`
  const signed = `It is signed by ${firstFew(signers, MAX_SHOWN, nameOf)} (${signers.length} of ${threshold})`
  if (stage !== "approved") return `${signed}, and can run at ${turn} once it has all signatures`
  return nonce === next
    ? `${signed}, so anybody can run it now, at ${turn}`
    : `${signed}, so anybody can run it at ${turn}, once the Safe has got there from nonce ${formatAmount(BigInt(next))}`
}

/** Words a proposal that has been run, and whose calls wait in a timelock or have ended there. */
const wordScheduled = (event: WaitingEvent, ids: ReadonlyArray<string>, context: Context): WordedEvent => {
  const { key, waiting, calls } = event
  const safe = addressValue("Safe", waiting.address, context)
  const timelock = addressValue("Timelock", waiting.executor, context)
  const content = wordContent(event, calls ?? [], context)
  const { deeds, judged } = content
  const open = [
    `${safe.short} has run the proposal, which now waits in ${timelock.short}. It ${judged?.effects ?? deeds}`,
    dueText(event),
    judged?.run,
    idText(ids, waiting.executor, context),
    judged?.effects && content.otherDeeds,
  ]
  const ending = waiting.details.may_have_run === true ? "was run or cancelled" : IN_TIMELOCK[waiting.ended ?? ""]
  const ended = [
    `The call that ${safe.short} had scheduled in ${timelock.short} ${ending}`,
    content.ending,
    ...announcedText(event),
  ]
  const whole = new Map(content.addresses.map((address) => [address.value, address]))
  for (const { value } of [safe, timelock]) whole.delete(value)
  return {
    text: (waiting.ended === null ? open : ended).filter(Boolean).join(". "),
    ...content.marks,
    fields: [
      plainValue("safeTxHash", key),
      ...ids.slice(0, MAX_SHOWN).map((id) => plainValue("Id", id)),
      safe,
      timelock,
      ...whole.values(),
      ...cancellerFields(event, waiting.executor, context),
    ],
  }
}

export const wordSafeProposal = (event: WaitingEvent, context: Context): WordedEvent => {
  const { waiting, calls, verdict } = event
  const details = waiting.details as SafeDetails
  if (details.operations) return wordScheduled(event, details.operations, context)
  const { safe_tx_hash: hash, claimed_hash: claimed, delegates, refund_drains: drains } = details
  const nameOf = (address: string) => addressValue("", address, context).short
  const safe = addressValue("Safe", waiting.address, context)
  const sender = waiting.sender === null ? [] : [addressValue("Proposed by", waiting.sender, context)]
  const { made = [], refunds } = Object.groupBy(calls ?? [], ({ via }) => (via === "refund" ? "refunds" : "made"))
  const content = wordContent(event, made, context)
  const { deeds, judged } = content
  const refund = refunds && wordCalls(refunds, waiting.executor, context)
  // A refund without a receiver goes to whoever sends the transaction.
  const refundText = refund?.text.replace(nameOf(ZERO_ADDRESS), "whoever runs it")
  const isJudgedDelegate = verdict?.findings.some(({ kind }) => kind === "delegate") === true
  const what =
    waiting.stage === "approved"
      ? `A proposal to ${safe.short} has enough signatures. It`
      : `A proposal to ${safe.short}`
  const harm = [
    drains && refundText && `could drain the Safe by its refund for gas: at most it ${refundText}`,
    judged?.effects,
  ]
    .filter(Boolean)
    .join(". It ")
  const scheduling = schedulingIn(made)
  // A message is cut at its end, so the harm and the hash come first, and the list of the calls last.
  const open = [
    claimed && "Safe's service shows another hash than that of this transaction, so do not sign it",
    `${what} ${harm || deeds}`,
    delegates.length > 0 &&
      !isJudgedDelegate &&
      `It makes a delegate call to ${firstFew(delegates, MAX_SHOWN, nameOf)}, outside Safe's own libraries`,
    details.runs_announced && !waiting.pages && "It only runs a call that was announced, and that has its own alert",
    `Its safeTxHash is ${hash}`,
    stateText(details, waiting.stage, nameOf),
    ...sender.map(({ short }) => `Proposed by ${short}`),
    judged?.run ?? "It was not run in a simulation",
    waiting.pages && "The owners can cancel it by running another transaction with its nonce",
    scheduling && `It would first wait in ${nameOf(scheduling.to)}`,
    harm && content.otherDeeds,
    refundText && !drains && `It pays a refund for gas: at most it ${refundText}`,
  ]
  const ending = endingText(waiting.ended, details, scheduling && nameOf(scheduling.to))
  const ended = [`The proposal to ${safe.short} ${ending}`, content.ending, ...(scheduling ? [] : announcedText(event))]
  const addresses = [...(refund?.addresses ?? []), ...content.addresses]
  const whole = new Map(addresses.map((one) => [one.value, one]))
  for (const { value } of [safe, ...sender]) whole.delete(value)
  return {
    text: (waiting.ended === null ? open : ended).filter(Boolean).join(". "),
    ...content.marks,
    fields: [
      safe,
      plainValue("safeTxHash", hash),
      ...(claimed === null ? [] : [plainValue("The service's hash", claimed)]),
      plainValue("Domain hash", details.domain_hash),
      plainValue("Message hash", details.message_hash),
      ...sender,
      ...whole.values(),
    ],
  }
}
