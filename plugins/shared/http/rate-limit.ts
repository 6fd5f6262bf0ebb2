import { Clock, Effect, Schema } from "effect"
import { RateLimited } from "../../../core/plugin/index.ts"

/** The `rate_limit` of a sink's config. */
export const RateLimit = Schema.Struct({
  max_requests: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 10_000 })),
  window_ms: Schema.Int.check(Schema.isBetween({ minimum: 1, maximum: 86_400_000 })),
})

/** Returns an effect that counts a request, or fails if the window before it is full. */
export const makeRateLimit = ({ max_requests, window_ms }: typeof RateLimit.Type): Effect.Effect<void, RateLimited> => {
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
