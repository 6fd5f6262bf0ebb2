import { type FailureKind, isTransient } from "./errors.ts"

/** A node's share of the read-ahead requests. Times are in ms since 1970. */
export interface Share {
  /** The most concurrent requests. */
  readonly limit: number
  readonly inFlight: number
  /** Answers since the limit was last adjusted. */
  readonly successes: number
  readonly pausedUntil: number
}

export const MAX_IN_FLIGHT = 16

const PAUSE_MS = 1000

/** A node that lacks blocks is lagging, and will have them later. */
const LAGGING_PAUSE_MS = 10_000

export const initialShare = (greatest: number): Share => ({
  limit: greatest,
  inFlight: 0,
  successes: 0,
  pausedUntil: 0,
})

/** Raises the limit by one after `limit` answers. */
export const afterAnswer = (share: Share, greatest: number): Share => {
  const successes = share.successes + 1
  return successes < share.limit
    ? { ...share, successes }
    : { ...share, successes: 0, limit: Math.min(greatest, share.limit + 1) }
}

/** Pauses an overloaded node and halves its limit. A node that lacks the blocks is only paused. */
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

export const hasRoom = ({ limit, inFlight, pausedUntil }: Share, now: number): boolean =>
  inFlight < limit && pausedUntil <= now
