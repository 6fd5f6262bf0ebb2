/* Words what a waiting call does, from its effects and its decoded calls, so that nothing is said twice. */
import { BigInt as BigInts } from "effect"
import { counted, firstFew, type WordedEvent } from "../../../../core/plugin/index.ts"
import type { Value } from "../../../shared/worded-values.ts"
import type { Finding } from "../selectors/verdict.ts"
import { effectOf } from "../standards/effects.ts"
import { readArguments, selectorOf } from "../wire/calls/arguments.ts"
import { scheduledBy } from "../wire/calls/batches.ts"
import { withoutWrappers, wordCalls, wordSafeTransaction } from "./calls.ts"
import { coinValue, type Context } from "./context.ts"
import type { MadeCall, WaitingEvent } from "./event.ts"
import { wordProposalVerdict } from "./safe-approvals.ts"
import { markUnverified, tokenAmountText } from "./tokens.ts"
import { MAX_SHOWN, wordVerdict } from "./verdict.ts"

const TRANSFER = selectorOf("transfer(address,uint256)")

/** The kinds of well-known functions whose whole effect one finding can tell. */
const PLAIN_KINDS = new Set<string | undefined>(["control", "upgrade", "transfer"])

/** The end of an input whose last argument is empty bytes. */
const NO_BYTES = /0{62}[46]00{64}$/

/** Whether a finding names the contract and every argument of a plain call. */
const tells = (finding: Finding, { via, to, value, input }: MadeCall): boolean => {
  const { kind, address, token, to: receiver, amount } = finding
  if (via !== "call" || receiver === null || (kind !== "value" && kind !== "loss")) return false
  if (input === "0x") return token === null && BigInt(to) === BigInt(receiver) && value === amount
  if (value !== "0" || !PLAIN_KINDS.has(effectOf(input)?.[1].kind)) return false
  const words = input.slice(10).replace(NO_BYTES, "").match(/.{64}/g) ?? []
  const given = new Set(words.map((word) => BigInt(`0x${word}`)))
  const said = new Set([address, receiver, amount ?? receiver].map(BigInt))
  return given.isSubsetOf(said) && given.has(BigInt(receiver)) && given.add(BigInt(to)).has(BigInt(token ?? address))
}

/** The amount of a plain payment of the coin or a token; undefined for any other call. */
const paidBy = ({ via, value, input }: MadeCall): bigint | undefined => {
  if (via !== "call") return undefined
  if (input === "0x") return BigInt(value) || undefined
  return value === "0" && input.startsWith(TRANSFER)
    ? readArguments(input.slice(10), (args) => args.integer(1))
    : undefined
}

/** Words the total of each asset of a payroll. There is none unless the calls are several payments. */
const totalsOf = (calls: ReadonlyArray<MadeCall>, context: Context): ReadonlyArray<string> => {
  if (calls.length < 2 || calls.some((call) => paidBy(call) === undefined)) return []
  const byAsset = Map.groupBy(calls, ({ to, input }) => (input === "0x" ? null : to))
  return Array.from(byAsset, ([token, payments]) => {
    const total = BigInts.sumAll(payments.map((call) => paidBy(call)!))
    return token === null
      ? coinValue("", `${total}`, context).short
      : tokenAmountText(total, markUnverified(payments[0]!.token, token, context), false)
  })
}

/** Returns the first call that schedules others in a timelock. */
export const schedulingIn = (calls: ReadonlyArray<MadeCall>): MadeCall | undefined =>
  calls.find((call) => scheduledBy({ ...call, value: 0n }).length > 0)

export interface WordedContent {
  /** What all calls do. It can follow "It". */
  readonly deeds: string
  readonly judged: ReturnType<typeof wordVerdict> | null
  /** The sentence about the calls that the effects do not tell, if there are any. */
  readonly otherDeeds: string | undefined
  /** The sentences that say what a call was, once it has ended. */
  readonly ending: string
  readonly addresses: ReadonlyArray<Value>
  readonly marks: Pick<WordedEvent, "headline" | "isProgress" | "lapsesAfterMs">
}

/** Words the content of a waiting call. `made` are its calls without a Safe's refund. */
export const wordContent = (event: WaitingEvent, made: ReadonlyArray<MadeCall>, context: Context): WordedContent => {
  const { waiting, verdict } = event
  const { ended, details, executor } = waiting
  const isRun = ended === "run" && details.has_failed !== true
  const hasHappened = isRun && schedulingIn(made) === undefined
  const judged = hasHappened ? verdict && wordVerdict(verdict, context, "to") : wordProposalVerdict(event, context)

  const calls = withoutWrappers(made)
  const isInSafe = waiting.queue === "safe" && !details.operations
  const deeds = (isInSafe ? wordSafeTransaction : wordCalls)(calls, executor, context)
  const findings = verdict?.findings.slice(0, MAX_SHOWN) ?? []
  const told = new Set(findings.map((finding) => calls.find((call) => tells(finding, call))))
  const others = calls.filter((call) => !told.has(call))
  const rest = others.length === calls.length ? deeds : wordCalls(others, executor, context)
  const otherDeeds = others.length === 0 ? undefined : `It ${rest.text}`

  const totals = totalsOf(calls, context)
  const payments = counted(calls.length, "payment")
  const [firstDeed, nextDeed] = deeds.text.split("; ")
  const summary =
    totals.length > 0
      ? `makes ${payments} of ${firstFew(totals, 2)} in all`
      : `${firstDeed}${nextDeed === undefined ? "" : ", and does more"}`
  const count = totals.length === 1 && findings[0]?.kind === "loss" ? ` in ${payments}` : ""
  const headline = judged?.worst ? `${hasHappened ? "was run " : ""}${judged.worst}${count}` : summary
  // Only the end of a call that is known to be harmless, or not to have run, is good news.
  const mayHaveHarmed = (isRun || details.may_have_run === true) && (waiting.pages || verdict?.harmful !== false)
  return {
    deeds: deeds.text,
    judged,
    otherDeeds,
    ending:
      hasHappened && judged?.effects
        ? [`Its expected effect was ${judged.effects}`, otherDeeds].filter(Boolean).join(". ")
        : `It was one that ${deeds.text}`,
    addresses: [...deeds.addresses, ...rest.addresses, ...(judged?.addresses ?? [])],
    marks: {
      ...(event.calls && { headline: headline[0]!.toUpperCase() + headline.slice(1) }),
      ...(mayHaveHarmed && { lapsesAfterMs: 0 }),
      isProgress: true,
    },
  }
}
