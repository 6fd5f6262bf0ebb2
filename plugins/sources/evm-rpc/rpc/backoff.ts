const FIRST_WAIT_MS = 200
const LONGEST_WAIT_MS = 15_000
/** A node's `Retry-After` is capped at this. */
export const LONGEST_RETRY_AFTER_MS = 60_000

/** The wait in ms after consecutive failures. It doubles up to a cap, and is at least the node's `Retry-After`. */
export const waitAfter = (failures: number, retryAfterMs = 0): number =>
  Math.max(
    Math.min(LONGEST_WAIT_MS, FIRST_WAIT_MS * 2 ** Math.min(failures - 1, 16)),
    Math.min(LONGEST_RETRY_AFTER_MS, retryAfterMs),
  )
