import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { makePause } from "../../../core/base/pause.ts"
import { turnsBeside } from "../../support/busy-neighbour.ts"

it.live.each([
  { neighbourMs: 0, stepMs: 0, turns: 100 },
  { neighbourMs: 0, stepMs: 1, turns: 100 },
  { neighbourMs: 5, stepMs: 1, turns: 20 },
  { neighbourMs: 1000, stepMs: 1, turns: 10 },
])("100 steps of $stepMs ms take $turns turns beside a neighbour that needs $neighbourMs ms in each", (one) =>
  Effect.gen(function* () {
    const pause = makePause()
    const turns = yield* turnsBeside(one.neighbourMs, (spend) =>
      Effect.replicateEffect(
        Effect.map(pause, () => spend(one.stepMs)),
        100,
      ),
    )
    assert.strictEqual(turns, one.turns)
  }),
)
