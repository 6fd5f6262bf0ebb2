/* Explains, for a network's status, why the deliveries that are being sent to a sink have no outcome yet. */
import type { OwnedNetwork } from "../ownership/owned-network.ts"
import { secondsOf } from "../ownership/status.ts"
import type { Progress } from "./attempts.ts"

/** A delivery that is being sent: it is in an attempt, or waits for its next one. */
export interface Sending extends Progress {
  /** The sink's timeout. An attempt starts only if the network's lease lasts that long. */
  readonly timeoutMs: number
}

/** The duration from which an attempt is reported as the cause of a delay. */
const SLOW_ATTEMPT_MS = 2_000

/** The reason for the delay of these deliveries. Null if each is in an attempt that is not slow yet. */
export const describeDelay = (
  deliveries: Iterable<Sending>,
  lease: OwnedNetwork["Service"]["lease"],
  now: number,
): string | null => {
  let longestAttemptMs = 0
  const betweenAttempts: Array<Sending> = []
  for (const delivery of deliveries) {
    if (delivery.since === null) betweenAttempts.push(delivery)
    else longestAttemptMs = Math.max(longestAttemptMs, now - delivery.since)
  }

  if (longestAttemptMs >= SLOW_ATTEMPT_MS) return `an attempt has taken ${secondsOf(longestAttemptMs)} s so far`
  if (betweenAttempts.length === 0) return null
  if (betweenAttempts.some(({ timeoutMs }) => !lease.covers(timeoutMs))) {
    return "no attempt can start until the lease is renewed"
  }
  if (betweenAttempts.some(({ isWaiting }) => isWaiting)) return "its rate allows no attempt yet"
  return "an attempt failed and will be retried after a backoff"
}
