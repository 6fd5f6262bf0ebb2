import { assert, describe, it } from "@effect/vitest"
import { Duration, Effect, Schedule } from "effect"
import { backoff, backoffSchedule } from "../../../core/plugin/index.ts"

describe("backoff", () => {
  it("doubles from the first wait up to the longest, and stays there", () => {
    const waits = [1, 2, 3, 4, 5_000, Infinity].map((failures) => backoff(20, 100, failures))
    assert.deepStrictEqual(waits, [20, 40, 80, 100, 100, 100])
  })

  it.effect("gives the same waits as a schedule", () =>
    Effect.gen(function* () {
      const step = yield* Schedule.toStep(backoffSchedule(20, 100))
      const steps = yield* Effect.forEach([1, 2, 3, 4, 5], () => step(0, undefined))
      assert.deepStrictEqual(
        steps.map(([, wait]) => Duration.toMillis(wait)),
        [20, 40, 80, 100, 100],
      )
    }),
  )
})
