import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { toFunctionSelector } from "viem"
import { assertLines, call, startControlledPools } from "./controlled-pools.ts"

it.live("a shared controller's setting and its Safe's calls each warn once, and the blind spots name the rest", () =>
  Effect.gen(function* () {
    const { harness, pools, controller, run, watch, linesOf } = yield* startControlledPools
    yield* watch(pools)

    assertLines(
      yield* linesOf(() => run(call(controller, "setFee(uint256)", 7))),
      /^warning: A controller has called .*calls setFee.*Repeats within a day may be muted/,
      /^warning: Setting of .*FeeSet.*fee 7/,
    )
    assertLines(
      yield* linesOf(() => run(call(pools[0], "tune(uint256)", 1))),
      new RegExp(`^warning: A controller has called Ours.*function ${toFunctionSelector("tune(uint256)")} on Ours`),
    )
    assert.isEmpty((yield* harness.monitors).flatMap(({ error, warning }) => error ?? warning ?? []))
    assert.isEmpty((yield* harness.resources().watches)[0]!.addresses.flatMap(({ error }) => error ?? []))
    const { blindSpots = [] } = yield* harness.resources().inspectAddress("n", pools[0])
    for (const unseen of ["by a controlling key", "inside a module", "unknown kind of queue", "that was not found"])
      assert.include(blindSpots.join(), unseen)
  }),
)
