import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { ServerCount } from "../../../../core/plugin/index.ts"
import { makeRate } from "../../../../plugins/shared/destination/rate.ts"
import { choices } from "../../../support/seed.ts"

const CASES = [
  { requests: 1, windowMs: 1_000, burst: 1, servers: 1 },
  { requests: 25, windowMs: 300_000, burst: 3, servers: 1 },
  { requests: 25, windowMs: 300_000, burst: 3, servers: 2 },
  { requests: 20, windowMs: 60_000, burst: 3, servers: 7 },
]

describe("a destination's rate", () => {
  it.effect.each(CASES)(
    "of $requests in $windowMs ms holds in every window for $servers servers, and is used",
    ({ servers, ...limit }) =>
      Effect.gen(function* () {
        const random = choices(servers)
        const arrivals: Array<number> = []
        // The service counts a request at some moment while it lasts.
        const request = Effect.gen(function* () {
          yield* Effect.sleep(random.between(0, 200))
          arrivals.push(yield* Clock.currentTimeMillis)
          yield* Effect.sleep(random.between(0, 50))
        })
        for (let server = 0; server < servers; server++) {
          const rate = yield* Effect.provideService(makeRate([limit]), ServerCount, () => servers)
          const idle = Effect.suspend(() => Effect.sleep(arrivals.length % 60 === 59 ? limit.windowMs : 0))
          yield* Effect.forkChild(Effect.forever(Effect.all([idle, rate.ready, rate.spend(request)])))
        }
        const windows = 200 / limit.requests
        yield* TestClock.adjust(windows * limit.windowMs)
        assert.isAbove(arrivals.length, 100)
        for (const [i, time] of arrivals.slice(limit.requests).entries())
          assert.isAbove(time - arrivals[i]!, limit.windowMs)
      }),
  )
})
