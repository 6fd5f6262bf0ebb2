import { assert, describe, it } from "@effect/vitest"
import { casesOf } from "../support/seed.ts"
import { runSeed } from "./run-seed.ts"

describe("backfills over a simulated chain", { timeout: 300_000 }, () => {
  for (const seed of casesOf([6], [1, 7, 8])) {
    it(`deliver each match once and in order, whatever happens (seed ${seed})`, async () => {
      assert.deepStrictEqual([...(await runSeed(seed, { backfills: true }))], [])
    })
  }
})
