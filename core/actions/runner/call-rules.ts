/* Decides when a call may be sent, and with which key. */
import { restoredAt } from "../../storage/generation.ts"
import { asUuid, nextKey, stableKey } from "../model/keys.ts"
import type { Operation } from "../provider/operation.ts"
import { NO_RESULT } from "../provider/outcome.ts"
import type { RecordedCall } from "../store/calls.ts"
import type { Job } from "./job.ts"
import { diverged, unknownOutcome, type RunVerdict } from "./verdict.ts"

/** A call that a run makes. */
export interface Request {
  readonly operation: Operation
  readonly place: number
  readonly argumentsHash: string
}

export const isSameCall = (call: RecordedCall, { operation, argumentsHash }: Request): boolean =>
  call.operation === operation.name && call.argumentsHash === argumentsHash

const difference = (call: RecordedCall, { operation: { name } }: Request): string =>
  call.operation === name
    ? `call ${call.place} to ${name} has different arguments than before`
    : `call ${call.place} was ${call.operation} before, and is ${name} in this run`

/**
 * Decides what to do with a call.
 * @param known the record at its place
 * @param later the records after it
 */
export const nextStep = (
  request: Request,
  known: RecordedCall | undefined,
  later: ReadonlyArray<RecordedCall>,
  isSafe: (call: RecordedCall) => boolean,
): "send" | "replay" | RunVerdict => {
  const { operation, place } = request
  if (known?.state === "intent") {
    // The provider refuses other arguments under a used key, which must not be recorded as the call's refusal.
    if (!isSameCall(known, request)) return unknownOutcome(known, difference(known, request))
    if (operation.repeat === "never") return unknownOutcome(known)
  } else if (known !== undefined && known.result !== NO_RESULT) {
    const isBinding = known.state === "done" || later.length > 0
    if (!isSameCall(known, request)) return isBinding ? diverged(difference(known, request)) : "send"
    return isBinding || known.state !== "key_spent" ? "replay" : "send"
  }
  // Release 7fd116e did not record failures, so its records have gaps.
  const fallback = later.find((call) => !isSafe(call))
  if (fallback === undefined || operation.repeat === "safe") return "send"
  return diverged(
    `call ${place} to ${operation.name} has no recorded outcome, and is not sent again because call ${fallback.place} to ${fallback.operation} followed it`,
  )
}

/** What the keys of the first handling of a delivery's event or payment derive from. */
export const firstSeedOf = ({ claimed, oldestName, payment, returnOf, run }: Job): string => {
  const { event, origin, matchId, kind, payload, hasRowKey } = claimed
  if (hasRowKey) return run.key
  if (matchId === null) return stableKey(origin ?? event, oldestName, payload ?? "")
  // A restore gives a match another life, so only its id is stable.
  return stableKey(kind === "retracted" ? event : (payment ?? returnOf ?? matchId), oldestName, "")
}

/** What the idempotency keys of a delivery's new calls derive from. One that has returned runs as a new event. */
export const callSeedOf = (job: Job): string => {
  const { event, payload, doubt, hasRowKey } = job.claimed
  const hasReturned = doubt === "returned" || job.returnOf !== undefined
  return hasReturned && !hasRowKey ? stableKey(event, job.oldestName, payload ?? "") : firstSeedOf(job)
}

/**
 * The key for a call whose earlier request, if any, is recorded as `earlier`. Only a new key takes the operation's
 * format, because the provider would take a reformatted one for another payment.
 */
export const keyAfter = (
  earlier: RecordedCall | undefined,
  { name, repeat, keyFormat }: Operation,
  firstKey: string,
): string => {
  const formatted = (key: string) => (keyFormat === "uuid" ? asUuid(key) : key)
  if (earlier === undefined) return formatted(firstKey)
  const isSpent = earlier.state === "key_spent" || earlier.state === "refused" || earlier.operation !== name
  if (!isSpent) return earlier.key ?? earlier.givenKey ?? firstKey
  return formatted(repeat === "keyed" && earlier.key !== null ? nextKey(earlier.key) : firstKey)
}

/**
 * The last part of a key's life, in which it is no longer used, because a request needs time to arrive and clocks
 * differ. A key that lasts 24 hours is used for 23 h 55 min, and one that lasts 10 minutes for 9.
 */
const KEY_MARGIN = { share: 0.1, maxMs: 300_000 }

/** How long a provider remembers a key, unless its operation says otherwise. A day is the usual promise. */
export const keyLifeMs = ({ keyLastsMs = 86_400_000 }: Operation): number => keyLastsMs

export const hasKeyExpired = (operation: Operation, { sentAt }: RecordedCall, now: number): boolean => {
  const lifeMs = keyLifeMs(operation)
  return now - sentAt >= lifeMs - Math.min(lifeMs * KEY_MARGIN.share, KEY_MARGIN.maxMs)
}

/**
 * Whether the provider may know a call's first key from before the last restore, which has lost the record of that call. For
 * example, a customer asks for the same withdrawal again, and it gets the key under which it was paid.
 */
export const mayKnowKeyFromBeforeRestore = (operation: Operation, generation: number, now: number): boolean =>
  operation.repeat === "keyed" && generation > 0 && now < restoredAt(generation) + keyLifeMs(operation)
