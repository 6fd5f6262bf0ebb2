import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect, Exit } from "effect"
import { TestClock } from "effect/testing"
import { inBackground, RateLimit } from "../../../../plugins/shared/json-rpc/index.ts"

/** Runs a network for 20 s, with or without a greedy borrower. Returns the time of each call of both. */
const run = Effect.fnUntraced(function* (
  perSecond: number,
  network: { readonly pauseMs: number; readonly isIdle: boolean },
  hasBorrower: boolean,
) {
  const limit = new RateLimit(perSecond)
  const start = yield* Clock.currentTimeMillis
  const times = { own: [] as Array<number>, lent: [] as Array<number> }
  const note = (into: Array<number>) => (calls: number) =>
    Effect.map(Clock.currentTimeMillis, (now) => {
      for (let i = 0; i < calls; i++) into.push(now - start)
      if (into === times.own && network.isIdle) limit.idle(now)
    })
  const own = Effect.andThen(Effect.flatMap(limit.take(3), note(times.own)), Effect.sleep(network.pauseMs))
  const lent = Effect.flatMap(limit.takeSpare(2), note(times.lent))
  yield* Effect.forkScoped(Effect.forever(own))
  yield* TestClock.adjust("2 seconds")
  if (hasBorrower) yield* Effect.forkScoped(Effect.forever(lent))
  yield* TestClock.adjust("20 seconds")
  const all = [...times.own, ...times.lent].toSorted((a, b) => a - b)
  for (const [i, time] of all.slice(perSecond).entries()) assert.isAtLeast(time - all[i]!, 1000)
  return times
}, Effect.scoped)

describe("the requests that a network spares", () => {
  it.effect("are most of its rate while it follows the head, and delay none of its own", () =>
    Effect.gen(function* () {
      const following = { pauseMs: 1000, isIdle: true }
      const { own, lent } = yield* run(50, following, true)
      assert.deepStrictEqual(own, (yield* run(50, following, false)).own)
      assert.isAbove(lent.length, 0.7 * 50 * 20)
    }),
  )

  it.effect("are none while it catches up", () =>
    Effect.gen(function* () {
      const catchingUp = { pauseMs: 0, isIdle: false }
      const { own, lent } = yield* run(30, catchingUp, true)
      assert.deepStrictEqual(own, (yield* run(30, catchingUp, false)).own)
      assert.isEmpty(lent)
    }),
  )

  it.effect("are a few even then, if the rate was learned from refusals", () =>
    Effect.gen(function* () {
      const limit = new RateLimit()
      for (const now of [-2000, 0]) {
        limit.answered(1, now)
        limit.refused(now)
      }
      yield* Effect.forkScoped(Effect.forever(limit.take(1)))
      yield* TestClock.adjust("2 seconds")
      const borrower = yield* Effect.forkScoped(limit.takeSpare(2))
      yield* TestClock.adjust("6900 millis")
      assert.deepStrictEqual(borrower.pollUnsafe(), Exit.succeed(1))
    }),
  )

  it.effect("are a part of its rate if mere polls fill that", () =>
    Effect.gen(function* () {
      assert.isAbove((yield* run(30, { pauseMs: 0, isIdle: true }, true)).lent.length, 0.1 * 30 * 20)
    }),
  )
})

it.effect("a network's call waits for one call in the background at most, and those use the rest of the rate", () =>
  Effect.gen(function* () {
    const limit = new RateLimit(1)
    const sent: Array<string> = []
    const send = (name: string) => Effect.map(limit.take(1), () => sent.push(name))
    for (let i = 0; i < 10; i++) yield* Effect.forkScoped(inBackground(send("background")))
    yield* TestClock.adjust("100 millis")
    yield* Effect.forkScoped(send("own"))
    yield* TestClock.adjust("11 seconds")
    assert.deepStrictEqual([sent.indexOf("own"), sent.length], [2, 11])
  }),
)
