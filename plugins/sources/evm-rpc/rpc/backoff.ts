import { backoff } from "../../../../core/plugin/index.ts"

const FIRST_WAIT_MS = 200
const LONGEST_WAIT_MS = 15_000
/** A node's `Retry-After` is capped at this. */
export const LONGEST_RETRY_AFTER_MS = 60_000

/** The wait in ms after consecutive failures. It doubles up to a cap, and is at least the node's `Retry-After`. */
export const waitAfter = (failures: number, retryAfterMs = 0): number =>
  Math.max(backoff(FIRST_WAIT_MS, LONGEST_WAIT_MS, failures), Math.min(LONGEST_RETRY_AFTER_MS, retryAfterMs))
