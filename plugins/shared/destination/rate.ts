import { Clock, Effect } from "effect"
import { RateLimited, ServerCount } from "../../../core/plugin/index.ts"

/** A service allows `requests` in any `windowMs`. A larger `burst` may go at once, but the rest then goes more slowly. */
export interface Limit {
  readonly requests: number
  readonly windowMs: number
  readonly burst: number
}

/** Keeps one sink within its service's limits. */
export interface Rate {
  /** Waits until the rate allows a request. It serves as `Sink.ready`. */
  readonly ready: Effect.Effect<void>
  /** Runs a request when the rate allows it, and counts it. Fails if that is more than `MAX_WAIT_MS` away. */
  readonly spend: <A, E>(request: Effect.Effect<A, E>) => Effect.Effect<A, E | RateLimited>
  /** In how many ms the last of so many requests could begin. */
  readonly waitFor: (requests: number) => number
  /** Allows no request for a time, as after `Retry-After`. */
  readonly pause: (ms: number) => void
}

/** The longest that `spend` waits. A sink's `timeoutMs` must allow for it. */
export const MAX_WAIT_MS = 8_000

/** The longest pause. A service that asks for a longer one is asked again after this time. */
const MAX_PAUSE_MS = 5 * 60_000

/** The factor by which a window is lengthened, because the service's clock is not ours. */
const MARGIN = 1.02

/** One server's token bucket. Its burst and what is refilled within a window add up to that server's share. */
const bucketOf = ({ requests, windowMs, burst }: Limit, servers: number) => {
  const size = Math.max(1, Math.floor(burst / servers))
  const share = requests / servers
  const refillMs = Math.ceil((MARGIN * windowMs) / (share < 1 ? share : Math.floor(share) - size + 1))
  return { size, refillMs }
}

export const makeRate = Effect.fnUntraced(function* (limits: ReadonlyArray<Limit>) {
  const clock = yield* Clock.Clock
  const servers = yield* ServerCount
  const now = () => Number(clock.monotonicTimeNanosUnsafe() / 1_000_000n)
  const buckets = () => limits.map((limit) => bucketOf(limit, Math.max(1, servers())))
  /** When each bucket is full again. */
  let fullAt = limits.map(() => -Infinity)
  let pausedUntil = -Infinity

  const waitFor: Rate["waitFor"] = (requests) => {
    const time = now()
    const start = Math.max(time, pausedUntil)
    const times = buckets().map(({ size, refillMs }, i) => Math.max(fullAt[i]!, start) + (requests - size) * refillMs)
    return Math.max(start, ...times) - time
  }

  const ready: Effect.Effect<void> = Effect.suspend(() => {
    const wait = waitFor(1)
    return wait === 0 ? Effect.void : Effect.andThen(Effect.sleep(wait), ready)
  })

  const spend: Rate["spend"] = (request) =>
    Effect.suspend(() => {
      const wait = waitFor(1)
      if (wait > MAX_WAIT_MS) {
        const reason = `the service's rate allows the next message in ${Math.ceil(wait / 1_000)} s`
        return new RateLimited({ reason, retryAfterMs: wait })
      }
      if (wait > 0) return Effect.andThen(Effect.sleep(wait), spend(request))
      fullAt = buckets().map(({ refillMs }, i) => Math.max(fullAt[i]!, now()) + refillMs)
      // The service may count a slow request as late as at its end.
      const countAtEnd = () => {
        fullAt = buckets().map(({ refillMs }, i) => Math.max(fullAt[i]!, now() + refillMs))
      }
      return Effect.ensuring(request, Effect.sync(countAtEnd))
    })

  const pause: Rate["pause"] = (ms) => {
    pausedUntil = Math.max(pausedUntil, now() + Math.min(Math.ceil(ms), MAX_PAUSE_MS))
  }

  return { ready, spend, waitFor, pause } satisfies Rate
})
