import { assert, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { awaitSpareSlice, TimeSlices } from "../../../core/feed/time-slices.ts"

it.effect("a reader that catches up waits for other readers, but is not starved by them", () =>
  Effect.gen(function* () {
    const slices = TimeSlices.of(yield* Clock.Clock)
    let otherSteps = 0
    let isDone = false
    const otherReader = () => {
      otherSteps++
      if (!isDone) slices.wait(otherReader)
    }
    slices.wait(otherReader)
    for (let step = 0; step < 3; step++) {
      otherSteps = 0
      yield* awaitSpareSlice
      assert.isAbove(otherSteps, 0)
    }
    isDone = true
  }),
)
