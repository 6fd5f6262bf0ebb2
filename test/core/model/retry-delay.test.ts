import { assert, describe, it } from "vitest"
import { defaultRetry, retryDelayMs } from "../../../core/model/policy.ts"

/** The longest wait before each next attempt, by how many failed so far. */
const ceilings = (failed: ReadonlyArray<number>, retry = defaultRetry) =>
  failed.map((attempts) => retryDelayMs(retry, attempts, 1 - Number.EPSILON, null) + 1)

describe("the wait before the next attempt", () => {
  it("doubles from the first to the cap, which it never exceeds", () => {
    assert.deepStrictEqual(
      ceilings([1, 2, 3, 4, 5, 6, 7, 8, 9]),
      [200, 400, 800, 1_600, 3_200, 6_400, 12_800, 25_600, 30_000],
    )
    assert.deepStrictEqual(
      ceilings([1, 2, 40, 5_000], { ...defaultRetry, initialBackoffMs: 30_000 }),
      [30_000, 30_000, 30_000, 30_000],
    )
  })

  it("is between half and all of that, so that sinks which failed together do not come back together", () => {
    assert.deepStrictEqual(
      [0, 0.25, 0.5, 0.999].map((random) => retryDelayMs(defaultRetry, 3, random, null)),
      [400, 500, 600, 799],
    )
  })

  it("is no shorter than the receiver asked for, up to five minutes", () => {
    assert.deepStrictEqual(
      [0, 700, 60_000, 300_000, 86_400_000, -5].map((retryAfter) => retryDelayMs(defaultRetry, 3, 0.5, retryAfter)),
      [600, 700, 60_000, 300_000, 300_000, 600],
    )
  })
})
