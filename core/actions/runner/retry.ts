import { Result } from "effect"
import { Retry, retryDelayMs } from "../../model/policy.ts"
import type { Problem } from "../../model/problem.ts"
import { decodeConfig } from "../../plugin/decode-config.ts"

const DAY_MS = 86_400_000

/** No delay grows after this many attempts. */
const GROWING = 32

/** The number of attempts whose average delays add up to a day. */
const attemptsInADay = (retry: Retry): number => {
  const delay = (failed: number) => Math.max(1, retryDelayMs(retry, failed, 0.5, null))
  let attempts = 1
  let left = DAY_MS
  while (left > 0 && attempts < GROWING) left -= delay(attempts++)
  return attempts + Math.ceil(Math.max(left, 0) / delay(attempts))
}

/** An action's retry policy. It has the default delays of a sink, but lasts a day. */
export const decodeRetry = (input: Partial<Retry>): Result.Result<Retry, ReadonlyArray<Problem>> =>
  Result.map(decodeConfig(Retry, input), (retry) => ({
    ...retry,
    maxAttempts: input.maxAttempts ?? attemptsInADay(retry),
  }))
