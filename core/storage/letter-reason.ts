/*
 * The reason of a dead letter is a stored format, `CLASS: SUMMARY: DETAIL`. Releases have written it, and the triggers of
 * migration 0016 group dead letters by its first two parts. Only this file writes and reads it, and its words cannot change.
 */
import { SET_ASIDE_REASONS, type SetAsideCode } from "../model/set-aside.ts"
import type { DeadCause } from "./dead-letter.ts"

const SET_ASIDE = "set aside: "

export const letterReason = {
  transient: (why: string) => `transient: ${why}`,
  rate_limited: (why: string) => `rate_limited: ${why}`,
  permanent: (why: string) => `permanent: ${why}`,
  sink_down: () => "transient: sink down",
  too_large: (why: string) => `permanent: too large: ${why}`,
  throttled: (why: string) => `permanent: throttled: ${why}`,
  sink_paused: (why: string) => `permanent: sink paused: ${why}`,
  sink_missing: (sink: string) => `permanent: sink ${sink} does not exist`,
  predicate: (why: string) => `permanent: predicate: ${why}`,
  gate: (why: string) => `permanent: gate: ${why}`,
  set_aside: (code: SetAsideCode, paymentId: string, why: string = SET_ASIDE_REASONS[code]) =>
    `${SET_ASIDE}${code}: payment ${paymentId}: ${why}`,
}

/** The SQL condition that a delivery's reason is that of a payment which is or was set aside. */
export const isSetAsideSql = (reason: string): string => `coalesce(${reason}, '') LIKE '${SET_ASIDE}%'`

/** The code and the payment in the reason of a dead letter, or undefined unless it is a payment that is set aside. */
export const setAsideIn = (reason: string): { readonly code: SetAsideCode; readonly paymentId: string } | undefined => {
  const [, code, paymentId] = /^set aside: (\w+): payment (.*): /s.exec(reason) ?? []
  return code === undefined ? undefined : { code: code as SetAsideCode, paymentId: paymentId! }
}

/** The words at the end of the reason of a payment that is set aside. */
export const setAsideDetail = (reason: string): string => reason.slice(reason.lastIndexOf(": ") + 2)

/**
 * The reason of a delivery that died behind a failed retraction. It follows the class of the retraction's own failure.
 */
export const behindRetraction = (why: string): string => `a retraction that must be sent first failed: ${why}`

/** What a delivery shows once its dead letter is discarded. */
export const discardedReason = (reason: string | null): string =>
  reason === null ? "discarded" : `discarded after ${reason}`

/** The summary by which the triggers group a reason. As in their SQL, it ends at the first `: ` after 13 characters, or after 160. */
export const summaryOfReason = (reason: string): string => {
  const end = `${reason}: `.indexOf(": ", 13)
  const summary = end === -1 ? reason : reason.slice(0, end)
  return Array.from(summary).slice(0, 160).join("")
}

/** The code for each start of a reason. The first that fits applies. */
const CODES = [
  ["sink_down", /^transient: sink down/],
  ["behind_retraction", /^\w+: a retraction that must be sent first/],
  ["set_aside", /^set aside/],
  ["transient", /^transient/],
  ["rate_limited", /^rate_limited/],
  ["too_large", /^permanent: too large/],
  ["throttled", /^permanent: throttled/],
  ["sink_paused", /^permanent: sink paused/],
  ["sink_missing", /^permanent: sink \S+ does not exist/],
  // A source begins with the field of the event that it could not read.
  ["unread_state", /^permanent: (reads|token|logs)\b/],
  ["predicate", /^permanent: predicate(: |$)/],
  ["gate", /^permanent: gate\b/],
] as const

export type LetterCode = (typeof CODES)[number][0] | "permanent"

/**
 * Classifies a stored reason.
 * @param reason of a dead or discarded delivery, or the summary of a group
 */
export const codeOfReason = (reason: string): LetterCode => {
  const stored = reason.replace(/^discarded after /, "")
  return CODES.find(([, start]) => start.test(stored))?.[0] ?? "permanent"
}

/** Whether a read, the predicate or the gate failed, so that the event may not be a match. */
export const isUnjudgedReason = (reason: string): boolean =>
  ["unread_state", "predicate", "gate"].includes(codeOfReason(reason))

/**
 * Whether the dead letter of a match is of an unjudged event. It must have had no attempt, because a receiver's refusal
 * follows one. Sources choose their own words, so a reason without a code then counts too.
 */
export const isUnjudged = ({ attempts, reason }: { readonly attempts: number; readonly reason: string }): boolean =>
  attempts === 0 && (isUnjudgedReason(reason) || codeOfReason(reason) === "permanent")

/**
 * The cause of a dead letter. Releases up to b9a265bb stored none, and decided by the reason. These are their
 * texts, so they stay whatever today's reasons say.
 */
export const causeOfLetter = (stored: DeadCause | null, reason: string): DeadCause => {
  if (stored !== null) return stored
  if (/^(transient|rate_limited):/.test(reason)) return "transient"
  const readAt = /; sent again when the secret changes, which was read at (\S+)$/.exec(reason)?.[1]
  return readAt === undefined ? "permanent" : `secret:${readAt}`
}
