import { backoff } from "../base/backoff.ts"
import type { Retry } from "../model/policy.ts"

/** The longest wait that a receiver's `Retry-After` can impose, in ms. */
const MAX_RETRY_AFTER_MS = 5 * 60_000

/**
 * The wait before the next attempt, in ms: between half and all of the exponential delay, which never exceeds the cap, and
 * never less than `Retry-After`.
 *
 * @param failed attempts that failed so far, at least 1
 * @param random uniform in [0, 1)
 */
export const backoffMs = (
  retry: Omit<Retry, "maxAttempts">,
  failed: number,
  random: number,
  retryAfterMs: number | null,
): number => {
  const ceiling = backoff(retry.initialBackoffMs, retry.maxBackoffMs, Math.min(failed, 31))
  const floor = Math.min(Math.max(retryAfterMs ?? 0, 0), MAX_RETRY_AFTER_MS)
  return Math.max(Math.floor((ceiling * (1 + random)) / 2), floor)
}
