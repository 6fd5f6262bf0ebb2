import { Clock, Effect } from "effect"
import { RateLimited } from "../../../core/plugin/error.ts"
import type { WebhookConfig } from "./config.ts"

/** Returns an effect that counts a request, or fails if the window before it is full. */
export const makeRateLimit = ({
  max_requests,
  window_ms,
}: NonNullable<WebhookConfig["rate_limit"]>): Effect.Effect<void, RateLimited> => {
  /** When the latest requests began, oldest first. */
  const times: Array<number> = []
  const reason = `rate_limit allows ${max_requests} requests in ${window_ms} ms`
  return Effect.flatMap(Clock.currentTimeMillis, (now) => {
    // A clock that was set back must not make the wait longer.
    while (times.length > 0 && (times[0]! <= now - window_ms || times[0]! > now)) times.shift()
    if (times.length >= max_requests) return new RateLimited({ reason, retryAfterMs: times[0]! + window_ms - now })
    times.push(now)
    return Effect.void
  })
}
