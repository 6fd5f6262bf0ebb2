import { assert, describe, it } from "@effect/vitest"
import { casesOf } from "../support/seed.ts"
import { SENT_UNKNOWN } from "./repair/checks.ts"
import { runSeed } from "./run-seed.ts"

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
})
