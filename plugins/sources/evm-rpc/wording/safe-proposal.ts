/* Words the samples of a Safe's queue. */
import { firstFew, formatAmount, type WordedEvent } from "../../../../core/plugin/index.ts"
import { addressValue, plainValue } from "../../../shared/worded-values.ts"
import { scheduledBy } from "../wire/calls/batches.ts"
import { ZERO_ADDRESS } from "../wire/values.ts"
import { wordCalls, wordSafeTransaction } from "./calls.ts"
import type { Context } from "./context.ts"
import { wordVerdict } from "./verdict.ts"
import type { WaitingEvent } from "./waiting.ts"

/** The JSON of `waiting.details`. */
type Details = {
  readonly nonce: string
  readonly safe_nonce: string
  readonly safe_tx_hash: string
  readonly domain_hash: string
  readonly message_hash: string
  readonly claimed_hash: string | null
  readonly signers: ReadonlyArray<string>
  readonly threshold: string
  readonly delegates: ReadonlyArray<string>
  readonly refund_drains: boolean
  readonly may_have_run: boolean | null
}

const MAX_SHOWN = 3

const ENDINGS: Readonly<Record<string, string>> = {
  run: "was run",
  replaced: "was replaced by another with its nonce",
  cancelled: "was deleted from Safe's service, although its signatures stay valid until its nonce is used",
}

const stateText = (
  { signers, threshold, nonce, safe_nonce: next }: Details,
  stage: string,
  nameOf: (address: string) => string,
) => {
  const turn = `nonce ${formatAmount(BigInt(nonce))}`
  if (signers.length === 0) return `It has no valid signature of an owner, and needs ${threshold} to run at ${turn}`
  const signed = `It is signed by ${firstFew(signers, MAX_SHOWN, nameOf)} (${signers.length} of ${threshold})`
  if (stage !== "approved") return `${signed}, and can run at ${turn} once it has all`
  return nonce === next
    ? `${signed}, so anybody can run it now, at ${turn}`
    : `${signed}, so anybody can run it at ${turn}, once the Safe has got there from nonce ${formatAmount(BigInt(next))}`
}

export const wordSafeProposal = ({ waiting, calls, verdict }: WaitingEvent, context: Context): WordedEvent => {
  const details = waiting.details as Details
  const { safe_tx_hash: hash, claimed_hash: claimed, delegates, refund_drains: drains } = details
  const nameOf = (address: string) => addressValue("", address, context).short
  const safe = addressValue("Safe", waiting.address, context)
  const sender = waiting.sender === null ? [] : [addressValue("Proposed by", waiting.sender, context)]
  const { made = [], refunds } = Object.groupBy(calls ?? [], ({ via }) => (via === "refund" ? "refunds" : "made"))
  const deeds = wordSafeTransaction(made, waiting.executor, context)
  const refund = refunds && wordCalls(refunds, waiting.executor, context)
  // A refund without a receiver goes to whoever sends the transaction.
  const refundText = refund?.text.replace(nameOf(ZERO_ADDRESS), "whoever runs it")
  const judged = verdict && wordVerdict(verdict, context)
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
  // A message is cut at its end, so the harm and the hash come first, and the list of the calls last.
  const open = [
    claimed && "Safe's service shows another hash than that of this transaction, so do not sign it",
    `${what} ${harm || deeds.text}`,
    delegates.length > 0 &&
      !isJudgedDelegate &&
      `It makes a delegate call to ${firstFew(delegates, MAX_SHOWN, nameOf)}, outside Safe's own libraries`,
    `Its safeTxHash is ${hash}`,
    stateText(details, waiting.stage, nameOf),
    ...sender.map(({ short }) => `Proposed by ${short}`),
    judged?.run ?? "It was not run in a simulation",
    harm && `It ${deeds.text}`,
    refundText && !drains && `It pays a refund for gas: at most it ${refundText}`,
  ]
  const scheduling = waiting.ended === "run" && made.find((call) => scheduledBy({ ...call, value: 0n }).length > 0)
  const ending = scheduling
    ? `was run, but that only scheduled its call, which now waits in ${nameOf(scheduling.to)}`
    : details.may_have_run
      ? "was run or replaced"
      : ENDINGS[waiting.ended ?? ""]
  const ended = [`The proposal to ${safe.short} ${ending}`, `It was one that ${deeds.text}`]
  const addresses = [...deeds.addresses, ...(refund?.addresses ?? []), ...(judged?.addresses ?? [])]
  const whole = new Map(addresses.map((one) => [one.value, one]))
  for (const { value } of [safe, ...sender]) whole.delete(value)
  return {
    text: (waiting.ended === null ? open : ended).filter(Boolean).join(". "),
    fields: [
      safe,
      plainValue("safeTxHash", hash),
      ...(claimed === null ? [] : [plainValue("The service's hash", claimed)]),
      plainValue("Domain hash", details.domain_hash),
      plainValue("Message hash", details.message_hash),
      ...sender,
      ...whole.values(),
    ],
    isProgress: true,
  }
}
