import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Result } from "effect"
import { TestClock } from "effect/testing"
import { survey } from "../../../../server/cli/commands/watch/survey.ts"

it.effect("a survey waits for a slow node while it answers, and gives up on the address that hangs", () =>
  Effect.gen(function* () {
    const all = [Infinity, 40, 70].map((seconds) => ({ seconds, entry: { network: "n", address: `${seconds}` } }))
    const fiber = yield* Effect.forkChild(survey(all, ({ seconds }) => Effect.sleep(seconds * 1000)))
    yield* TestClock.adjust("2 minutes")
    const results = yield* Fiber.join(fiber)
    assert.deepStrictEqual(
      results.map(({ result }) => Result.isSuccess(result)),
      [false, true, true],
    )
  }),
)
