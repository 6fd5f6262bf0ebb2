import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { isSoak } from "../support/seed.ts"
import { happen, mine } from "./chain-events.ts"
import type { Driver } from "./drive.ts"
import { SENT_UNKNOWN } from "./repair/checks.ts"
import { correctMistakes } from "./repair/operator.ts"
import { BOOKS, GUIDE, ROUTE } from "./repair/setup.ts"
import { type Options, runSeed } from "./run-seed.ts"
import { becomesQuiet } from "./waits.ts"
import type { Simulation } from "./simulation.ts"

/** The feed of this seed is so short that delivered matches are pruned. */
const PRUNING = 1

/** Plays a seed, which must keep its promises. Returns whether the operator had to use `sendUnknown`. */
const play = async (seed: number, options: Options = {}): Promise<boolean> => {
  let sentUnknown = false
  const trace = (text: string) => void (sentUnknown ||= text.includes(SENT_UNKNOWN))
  assert.deepStrictEqual([...(await runSeed(seed, { ...options, repairs: true, trace }))], [])
  return sentUnknown
}

describe("an operator who edits monitors, drops routes and repairs by backfill", { timeout: 900_000 }, () => {
  for (const seed of [6, PRUNING, ...(isSoak ? [7, 8] : [])]) {
    it(`leaves each ledger with each canonical payment once (seed ${seed})`, async () => {
      const sentUnknown = await play(seed)
      // In the pruning seed, timing decides whether a match is stored while the route lacks the action.
      if (seed !== PRUNING) assert.isFalse(sentUnknown)
    })
  }

  it("sends the payments that were delivered and pruned only on request", async () => {
    const script = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
      yield* driver.start
      yield* correctMistakes(driver)
      // The event of an action would keep its match from being pruned.
      yield* driver.change("drop the action", ({ resources }) =>
        resources.putRoute({ ...ROUTE, sinks: [GUIDE, BOOKS] }),
      )
      mine(simulation, simulation.repairs!.random, 60)
      yield* becomesQuiet(simulation, driver.life)
    })
    assert.isTrue(await play(PRUNING, { script }))
  })

  it("repairs a restored ledger that holds a payment which was retracted twice since", async () => {
    const script = Effect.fnUntraced(function* (simulation: Simulation, driver: Driver) {
      const { random, guide } = simulation.repairs!
      yield* driver.start
      yield* correctMistakes(driver)
      mine(simulation, random, 30)
      yield* becomesQuiet(simulation, driver.life)
      yield* guide.backUp
      yield* driver.rewind(10)
      yield* becomesQuiet(simulation, driver.life)
      happen(simulation, random, { _tag: "Reorg", depth: 8, longer: 1, same: false })
      yield* becomesQuiet(simulation, driver.life)
      assert.isTrue(simulation.receivers.get(GUIDE)!.accepted.some(({ id }) => id.endsWith("-2-r")))
    })
    assert.deepStrictEqual([...(await runSeed(6, { repairs: true, script }))], [])
  })
})
