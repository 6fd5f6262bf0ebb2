import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { bisect, bisectEffect } from "../../../core/base/bisect.ts"
import { Random } from "../../../server/devnet/simulated/random.ts"

describe("bisect", () => {
  it.effect("finds what a linear search finds, with few tests that all lie between the ends", () =>
    Effect.gen(function* () {
      const random = new Random(1, "ranges")
      for (let round = 0; round < 1_000; round++) {
        const low = random.pick([-20, -1, 0, 2 ** 31, 2 ** 45])
        const high = low + random.between(1, random.pick([3, 100]))
        const threshold = random.between(low - 1, high + 1)
        const between = Array.from({ length: high - low - 1 }, (_, i) => low + 1 + i)
        const expected = between.find((at) => at >= threshold) ?? high
        const asked: Array<number> = []
        const passes = (at: number) => {
          asked.push(at)
          return at >= threshold
        }

        assert.strictEqual(bisect(low, high, passes), expected)
        const tests = asked.splice(0)
        assert.includeMembers(between, tests)
        assert.isAtMost(tests.length, Math.ceil(Math.log2(high - low)))
        assert.strictEqual(tests.findLast((at) => at >= threshold) ?? high, expected)

        assert.strictEqual(yield* bisectEffect(low, high, (at) => Effect.sync(() => passes(at))), expected)
        assert.deepStrictEqual(asked, tests)
      }
    }),
  )

  it.effect("ends with the failure of a test", () =>
    Effect.gen(function* () {
      assert.strictEqual(yield* Effect.flip(bisectEffect(0, 9, Effect.fail)), 4)
    }),
  )
})
