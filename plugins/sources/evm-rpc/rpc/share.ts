import { type FailureKind, isTransient } from "./errors.ts"

/** What a provider takes of the requests that are sent before their answers are needed. Times are in ms since 1970. */
export interface Share {
  /** How many it is sent at once. */
  readonly limit: number
  /** How many are under way. */
  readonly inFlight: number
  /** Answers since it last had too much. */
  readonly successes: number
  /** It is sent none before this time. */
  readonly pausedUntil: number
}

/** Requests that no provider gets more of at once. */
const MAX_IN_FLIGHT = 16

/** A provider that may be asked so often a second keeps this part of a second free for other requests. */
const PACED_PART = 4

const PAUSE_MS = 1000

/** A node that lacks blocks is behind the others: it has them some time later. */
const LAGGING_PAUSE_MS = 10_000

/** The greatest limit where `perSecond` requests are allowed. */
export const greatestLimit = (perSecond: number | undefined): number =>
  perSecond === undefined ? MAX_IN_FLIGHT : Math.min(MAX_IN_FLIGHT, Math.max(1, Math.floor(perSecond / PACED_PART)))

export const initialShare = (greatest: number): Share => ({
  limit: greatest,
  inFlight: 0,
  successes: 0,
  pausedUntil: 0,
})

/** After an answer: one more after as many answers as the limit. */
export const afterAnswer = (share: Share, greatest: number): Share => {
  const successes = share.successes + 1
  return successes < share.limit
    ? { ...share, successes }
    : { ...share, successes: 0, limit: Math.min(greatest, share.limit + 1) }
}

/** After a failure: half as many and a rest, if it had too much; a rest if it lacks the blocks. */
export const afterRefusal = (share: Share, kind: FailureKind, now: number, retryAfterMs = 0): Share => {
  if (isTransient({ kind }))
    return {
      ...share,
      limit: Math.max(1, share.limit >> 1),
      successes: 0,
      pausedUntil: Math.max(share.pausedUntil, now + Math.max(PAUSE_MS, retryAfterMs)),
    }
  return kind === "missing" ? { ...share, pausedUntil: Math.max(share.pausedUntil, now + LAGGING_PAUSE_MS) } : share
}

/** Whether it may be sent one more. */
export const hasRoom = ({ limit, inFlight, pausedUntil }: Share, now: number): boolean =>
  inFlight < limit && pausedUntil <= now
