import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { HOUR } from "../../../../../support/constants.ts"
import { funds, ownMetrics, startFollower, transfers } from "./follower.ts"

it.effect("after a gap is read, a fault says for a day that its balances were not judged", () =>
  Effect.gen(function* () {
    const emptiedAt = 500
    const follower = yield* startFollower({
      plan: "quicknode",
      monitors: [funds, transfers],
      state: (_, { number }) => (number >= emptiedAt && number < emptiedAt + 5 ? 0n : 1000n),
    })
    const faultsWith = (wanted: string) =>
      Effect.map(follower.faults, (all) => all.filter(({ cause }) => cause === wanted))
    const untilCount = (cause: string, count: number) =>
      follower.until(
        `${count} of ${cause}`,
        Effect.map(faultsWith(cause), ({ length }) => length === count),
      )
    const first = follower.sleep(3 * HOUR)
    yield* untilCount("network_gap", 1)
    yield* untilCount("network_gap", 0)
    yield* follower.restart()
    yield* follower.pass(2)

    const faults = yield* follower.faults
    assert.deepStrictEqual(
      faults.map(({ cause }) => cause),
      ["gap_unsampled"],
    )
    const [, from, to] = /balances and other values were not judged in blocks (\d+) to (\d+)/.exec(faults[0]!.text)!
    assert.isTrue(first - 1 <= Number(from) && Number(from) <= emptiedAt && emptiedAt + 5 <= Number(to))

    yield* follower.restart(TestClock.adjust("1 day"))
    yield* untilCount("gap_unsampled", 0)
  }).pipe(ownMetrics),
)
