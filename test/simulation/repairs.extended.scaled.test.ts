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
import type { World } from "./world.ts"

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
    const script = Effect.fnUntraced(function* (world: World, driver: Driver) {
      const { random, guide } = world.repairs!
      yield* driver.start
      yield* correctMistakes(driver)
      mine(world, random, 30)
      yield* becomesQuiet(world, driver.life)
      yield* guide.backUp
      yield* driver.rewind(10)
      yield* becomesQuiet(world, driver.life)
      happen(world, random, { _tag: "Reorg", depth: 8, longer: 1, same: false })
      yield* becomesQuiet(world, driver.life)
      assert.isTrue(world.receivers.get(GUIDE)!.accepted.some(({ id }) => id.endsWith("-2-r")))
    })
    assert.deepStrictEqual([...(await runSeed(6, { repairs: true, script }))], [])
  })
})
