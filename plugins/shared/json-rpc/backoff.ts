import { Effect, Result } from "effect"
import { backoff, type SourceRefused } from "../../../core/plugin/index.ts"
import type { RpcFailure } from "./errors.ts"

const FIRST_WAIT_MS = 200
const LONGEST_WAIT_MS = 15_000
/** A node's `Retry-After` is capped at this. */
export const LONGEST_RETRY_AFTER_MS = 60_000

export const SOONEST_CHECK_MS = 2000
const LATEST_CHECK_MS = 600_000

/** The wait in ms after consecutive failures. It doubles up to a cap, and is at least the node's `Retry-After`. */
export const waitAfter = (failures: number, retryAfterMs = 0): number =>
  Math.max(backoff(FIRST_WAIT_MS, LONGEST_WAIT_MS, failures), Math.min(LONGEST_RETRY_AFTER_MS, retryAfterMs))

/**
 * Repeats a read until it succeeds, with the growing waits of `waitAfter`. `onFailure` runs before each wait, and gives
 * up by failing.
 */
export const retryRpc = Effect.fnUntraced(function* <A, E>(
  read: Effect.Effect<A, RpcFailure | SourceRefused>,
  onFailure: (failure: RpcFailure | SourceRefused, failures: number) => Effect.Effect<void, E>,
) {
  for (let failures = 1; ; failures++) {
    const result = yield* Effect.result(read)
    if (Result.isSuccess(result)) return result.success
    const { failure } = result
    yield* onFailure(failure, failures)
    yield* Effect.sleep(waitAfter(failures, failure._tag === "RpcFailure" ? failure.retryAfterMs : 0))
  }
})

/** The wait before a monitor's problem is checked again: a quarter of the time that it has lasted, within bounds. */
export const waitToCheckAgain = (lastedMs: number, soonestMs = SOONEST_CHECK_MS): number =>
  Math.min(LATEST_CHECK_MS, Math.max(soonestMs, lastedMs / 4))
