import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { casesOf } from "../support/seed.ts"
import { happen, mine } from "./chain-events.ts"
import type { Driver } from "./drive.ts"
import { SENT_UNKNOWN } from "./repair/checks.ts"
import { correctMistakes } from "./repair/operator.ts"
import { GUIDE } from "./repair/setup.ts"
import { runSeed } from "./run-seed.ts"
import { becomesQuiet } from "./waits.ts"
import type { Simulation } from "./simulation.ts"

/** The feed of this seed is so short that only `sendUnknown` completes the ledgers. */
const PRUNING = 1

describe("an operator who edits monitors, drops routes and repairs by backfill", { timeout: 900_000 }, () => {
  for (const seed of casesOf([6], [PRUNING, 7, 8])) {
    it(`leaves each ledger with each canonical payment once (seed ${seed})`, async () => {
      let sentUnknown = false
      const trace = (text: string) => void (sentUnknown ||= text.includes(SENT_UNKNOWN))
      assert.deepStrictEqual([...(await runSeed(seed, { repairs: true, trace }))], [])
      assert.strictEqual(sentUnknown, seed === PRUNING)
    })
  }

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
