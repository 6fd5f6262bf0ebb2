/*
 * Turns the events of a *waiting call* into what the console's panel shows: its stages, the time left, and its effects.
 * A waiting call has been proposed or scheduled in a Safe, a governor or a timelock, and has not run yet.
 *
 * For example, a Safe that needs 3 signatures has a proposal with 2, which would schedule an upgrade with a delay of two
 * days. The panel shows the stages "In the Safe's queue" (reached), "At least 2 of 3 signatures", "In the timelock",
 * "Ready" and "Run". An event describes only the call's state at that time, so the time at which a stage was reached
 * comes from the call's earlier matches, which are its *story*.
 */
import { formatAmount } from "../../../../../core/base/format.ts"
import { capitalised } from "../../ui/badge.tsx"
import { counted, formatDuration, formatInteger } from "../../ui/values.tsx"
import type { Story } from "./story.tsx"

/** The state of a waiting call, as its event tells it. Times are in seconds since 1970. */
type Waiting = Readonly<Record<"runs_from" | "runs_until", number | null>> & {
  readonly queue: string
  readonly address: string
  readonly executor: string
  readonly sender: string | null
  readonly stage: "proposed" | "approved" | "scheduled" | "ready"
  readonly ended: string | null
  readonly details: Readonly<Record<string, unknown>>
}

/** One thing that a simulation of the call has changed. */
type Finding = Readonly<Record<"name" | "to" | "token" | "amount" | "unit", string | null>> &
  Readonly<Record<"percent" | "decimals", number | null>> & {
    readonly kind: "control" | "upgrade" | "delegate" | "value" | "event" | "loss" | "total" | "approval"
    readonly address: string
    readonly harmful: boolean
  }

export interface WaitingEvent {
  readonly key: string
  readonly waiting: Waiting
  readonly calls: ReadonlyArray<{
    readonly via: string
    readonly input: string
    readonly through: string | null
  }> | null
  readonly verdict: { readonly findings: ReadonlyArray<Finding>; readonly not_run: string | null } | null
}

/** Returns the event of a match if it is about a waiting call. */
export const waitingOf = ({ event }: { readonly event: unknown }): WaitingEvent | undefined =>
  (event as Partial<WaitingEvent>).waiting?.details === undefined ? undefined : (event as WaitingEvent)

/** Whether a call is still a Safe's proposal, which has scheduled nothing in a timelock. */
export const isInSafe = ({ queue, details }: Waiting) => queue === "safe" && !details["operations"]

/** Whether the panel says all that matters about a call. Signers need the message for its hashes and decoded calls. */
export const isShownWhole = ({ waiting, verdict }: WaitingEvent): boolean =>
  !isInSafe(waiting) &&
  verdict?.not_run === null &&
  verdict.findings.some(({ harmful }) => harmful) &&
  verdict.findings.every(({ to, amount }) => to ?? amount)

/**
 * Matches the input of a timelock's `schedule` and `scheduleBatch`, with their delay. Also matches that of Compound's
 * `queueTransaction` and of an AccessManager's `schedule`, which name a time.
 */
const SCHEDULING = /^0x(?:(?:01d5062a|8f2a0bb0).{320}(.{64})|3a66f901|f801a698)/

/**
 * If a proposal to a Safe does nothing but schedule calls, returns the shortest delay that it asks for, in ms. That is 0
 * if it names a time instead.
 */
const delayOf = ({ waiting, calls }: WaitingEvent): number | undefined => {
  const found = (calls ?? [])
    .filter(({ through }) => through === null)
    .map(({ via, input }) => via === "call" && SCHEDULING.exec(input))
  if (!isInSafe(waiting) || found.length === 0 || !found.every((parts) => !!parts)) return undefined
  return Math.min(...found.map(([, delay = "0"]) => Number(`0x${delay}`) * 1000))
}

/** Says why a call waits no more. */
export const endingOf = (call: WaitingEvent): string => {
  const { ended, details } = call.waiting
  if (details["has_failed"]) return "Run, but failed"
  if (details["may_have_run"]) return `Run or ${ended}`
  if (ended === "run") return delayOf(call) === undefined ? "Was run" : "Scheduled in a timelock"
  return isInSafe(call.waiting) && ended === "cancelled" ? "Deleted, but still signed" : capitalised(ended!)
}

/** Returns the time from which a call can run, in ms. That is infinite until it is approved and, if need be, scheduled. */
export const dueAt = (call: WaitingEvent): number => {
  const { queue, stage, runs_from: from } = call.waiting
  if (stage === "proposed") return Infinity
  if (stage === "ready") return 0
  if (from !== null) return from * 1000
  return stage === "approved" && queue === "safe" && delayOf(call) === undefined ? 0 : Infinity
}

/** Says how long there is until a call can run. */
export const timeLeftOf = (call: WaitingEvent, now: number): string => {
  const { queue, stage, details } = call.waiting
  const due = dueAt(call)
  if (stage === "proposed") return queue === "safe" ? "Waits for signatures" : "Waits for the vote"
  if (now < due && due < Infinity) return `Can run in ${formatDuration(due - now, 2)}`
  if (stage !== "approved") return due === Infinity ? "Waits in its timelock" : "Can run now"
  const when =
    details["nonce"] === details["safe_nonce"] ? "now" : `at nonce ${formatInteger(String(details["nonce"]))}`
  return `${due === Infinity ? "Can be scheduled" : "Can run"} ${when}`
}

/** The least end of a vote that is a time. A governor counts in blocks or in seconds, and no chain has this many blocks. */
const LEAST_TIME = 1_500_000_000

interface Stage {
  readonly name: string
  readonly isReached: boolean
  /** When it was first seen or is due, in ms. */
  readonly time?: number | undefined
}

/** Lists the stages that a call has passed and, unless it has ended, those to come. */
export const stagesOf = (story: Story, call: WaitingEvent, now: number): ReadonlyArray<Stage> => {
  const delay = delayOf(call)
  const { queue, address, executor, stage, ended, details } = call.waiting
  const firstSeen = (holds: (earlier: Waiting) => unknown) =>
    Date.parse(story.find((match) => waitingOf(match) && holds(waitingOf(match)!.waiting))?.time ?? "") || undefined
  const isProposal = queue === "safe" || queue === "governor"
  const hasTimelock = !isProposal || executor !== address || delay !== undefined
  const [from, until] = [call.waiting.runs_from, call.waiting.runs_until].map((time) =>
    time === null ? undefined : time * 1000,
  )
  const isApproved = stage !== "proposed" || ended === "run"
  const signers = (details["signers"] as ReadonlyArray<string> | undefined)?.length
  // A further signature is told only if it is the last one.
  const signatures = isApproved
    ? "Signed"
    : `At least ${signers} of ${counted(Number(details["threshold"]), "signature")}`
  const voteEnd = Number(details["vote_end"] ?? 0)
  const end = firstSeen((at) => at.ended)
  const stages = [
    isProposal && {
      name: queue === "safe" ? "In the Safe's queue" : "Proposed",
      isReached: true,
      time: firstSeen(() => true),
    },
    isProposal && {
      name: queue === "governor" ? "Vote passed" : signatures,
      isReached: isApproved,
      time: isApproved || voteEnd < LEAST_TIME ? firstSeen((at) => at.stage === "approved") : voteEnd * 1000,
    },
    hasTimelock && {
      name: isProposal ? `In the timelock${delay ? ` for ${formatDuration(delay, 2)}` : ""}` : "Scheduled",
      isReached: !isProposal || stage === "scheduled" || stage === "ready",
      time: firstSeen((at) => at.stage === "scheduled" || at.stage === "ready"),
    },
    hasTimelock && {
      name: "Ready",
      isReached: stage === "ready" || (from ?? Infinity) <= (end ?? now),
      time: from,
    },
    ended === null
      ? { name: until === undefined ? "Run" : "Run, or expired at", isReached: false, time: until }
      : { name: endingOf(call), isReached: true, time: end },
  ]
  return stages.filter(
    (step): step is Exclude<typeof step, false> => step !== false && (ended === null || step.isReached),
  )
}

/** Names what a finding would change, with its number. */
export const changeOf = ({ kind, name, token, amount, percent, decimals, unit }: Finding): string => {
  const isCoin = kind !== "value" && token === null && name === null
  const symbol = unit ?? (isCoin ? "coins" : kind === "value" ? "" : "units")
  const number = `${formatAmount(BigInt(amount ?? 0), decimals ?? (isCoin ? 18 : 0))} ${symbol}`
  const share = percent ? ` (${kind === "value" && percent > 0 ? "+" : ""}${percent} %)` : ""
  if (name === "paused" && amount !== null) return amount === "0" ? "The end of a pause" : "A pause"
  const read = name?.replaceAll("_", " ")
  return {
    control: "New control",
    upgrade: "New code",
    delegate: "A delegate call, which can do anything",
    event: `The event ${name}`,
    value: amount === null ? `New ${read}` : `New ${read}: ${number.trim()}${share}`,
    loss: `−${number}${share}`,
    total: `−${number}${share} with the other waiting calls`,
    approval: `An approval of ${number}${share}`,
  }[kind]
}
