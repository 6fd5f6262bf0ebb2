import { assert, describe, it } from "@effect/vitest"
import { runSeed } from "./run-seed.ts"

describe("reminders, distinct values and other spellings over a simulated chain", { timeout: 300_000 }, () => {
  it("equal the oracle and a backtest", async () => {
    assert.deepStrictEqual([...(await runSeed(3, { moreGates: true }))], [])
  })
})
