import { assert, describe, it } from "@effect/vitest"
import { casesOf } from "../support/seed.ts"
import { runSeed } from "./run-seed.ts"

describe("an operator who edits monitors, drops routes and repairs by backfill", { timeout: 300_000 }, () => {
  for (const seed of casesOf([6], [1, 7, 8])) {
    it(`leaves each ledger with each canonical payment once (seed ${seed})`, async () => {
      assert.deepStrictEqual([...(await runSeed(seed, { repairs: true }))], [])
    })
  }
})
