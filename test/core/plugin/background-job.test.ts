import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Metric } from "effect"
import { TestClock } from "effect/testing"
import { faults } from "../../../core/index.ts"
import { backgroundJob, makeTrouble } from "../../../core/plugin/index.ts"
import { currentTroubles } from "../../../core/plugin/trouble.ts"
import { makeFaultAlerting } from "../services/fault-alerts/fault-alerting.ts"

const isolated = <A, E, R>(test: Effect.Effect<A, E, R>) =>
  Effect.provideService(test, Metric.MetricRegistry, new Map())

const startBroken = Effect.gen(function* () {
  const state = { isBroken: true }
  const work = Effect.sync(() => {
    if (state.isBroken) throw new TypeError("https://node.example/secret-key")
  })
  return { state, fiber: yield* Effect.forkScoped(backgroundJob("sweep up", work, { after: "1 hour" })) }
})

const causesAfter = (seconds: number) =>
  TestClock.adjust(seconds * 1000).pipe(
    Effect.andThen(currentTroubles),
    Effect.map((all) => all.map(({ cause }) => cause)),
  )

describe("a background job", () => {
  it.effect("outlives defects, is a trouble without their text, and ends it with its next success", () =>
    Effect.gen(function* () {
      const { state } = yield* startBroken
      assert.deepEqual(yield* causesAfter(25), [])
      assert.deepEqual(yield* causesAfter(10), ["job_failing"])
      assert.deepInclude((yield* currentTroubles)[0], {
        labels: { task: "sweep_up" },
        detail: "could not sweep up (TypeError)",
      })
      state.isBroken = false
      assert.deepEqual(yield* causesAfter(2), [])
      const runs = (yield* Metric.snapshot).flatMap((one) =>
        one.type === "Counter" ? [[one.attributes?.["outcome"], one.state.count]] : [],
      )
      assert.deepEqual(Object.fromEntries(runs), { failed: 36, succeeded: 1 })
    }).pipe(isolated),
  )

  it.effect("is a trouble only if it still fails after an outage of the database", () =>
    Effect.gen(function* () {
      const setTrouble = yield* makeTrouble()
      setTrouble("database_down")
      yield* startBroken
      assert.deepEqual(yield* causesAfter(90), ["database_down"])
      setTrouble(null)
      assert.deepEqual(yield* causesAfter(10), [])
      assert.deepEqual(yield* causesAfter(25), ["job_failing"])
    }).pipe(isolated),
  )

  it.effect("that holds a connection ends its trouble without returning", () =>
    Effect.gen(function* () {
      let isUp = false
      const hold = (working: Effect.Effect<void>): Effect.Effect<never, string> =>
        isUp ? Effect.andThen(working, Effect.never) : Effect.fail("refused")
      yield* Effect.forkScoped(backgroundJob("listen", hold))
      assert.deepEqual(yield* causesAfter(35), ["job_failing"])
      isUp = true
      assert.deepEqual(yield* causesAfter(2), [])
    }).pipe(isolated),
  )

  it.effect("is one fault and one message together with the others that fail", () =>
    Effect.gen(function* () {
      const { start, after } = yield* makeFaultAlerting()
      const { runtime } = yield* start()
      const both = Effect.forEach(["sweep", "mop"], (what) => backgroundJob(what, Effect.die("bug")), {
        concurrency: 2,
      })
      const jobs = yield* Effect.forkScoped(both)
      assert.lengthOf(yield* after(105), 1)
      assert.match(
        (yield* Effect.provideContext(faults, runtime)).map(({ text }) => text).join("\n"),
        /^background work keeps failing: could not sweep.*could not mop$/,
      )
      yield* Fiber.interrupt(jobs)
      assert.match((yield* after(60)).join(), /^chat resolved/)
    }).pipe(isolated),
  )

  it.effect("shares its trouble with the jobs of its name, until the last one works or is stopped", () =>
    Effect.gen(function* () {
      const [first, second] = [yield* startBroken, yield* startBroken]
      assert.deepEqual(yield* causesAfter(35), ["job_failing"])
      first.state.isBroken = false
      assert.deepEqual(yield* causesAfter(2), ["job_failing"])
      yield* Fiber.interrupt(second.fiber)
      assert.deepEqual(yield* causesAfter(0), [])
    }).pipe(isolated),
  )
})
