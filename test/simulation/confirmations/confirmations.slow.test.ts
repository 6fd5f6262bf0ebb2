import { assert, describe, it } from "@effect/vitest"
import { Postgres } from "../../support/postgres.ts"
import { runSeed } from "../run-seed.ts"

describe("sinks and an action that wait for confirmations, over a simulated chain", { timeout: 900_000 }, () => {
  // Seed 6 has forks of up to 99 blocks, and seed 7 has gaps in its block numbers.
  for (const seed of [6, 7]) {
    it(`hold the confirmed chain, and hear of nothing else (seed ${seed})`, async () => {
      assert.deepStrictEqual([...(await runSeed(seed, { confirmations: true }))], [])
    })
  }

  it("do so on PostgreSQL", async (test) => {
    const postgres = await Postgres.start()
    test.onTestFinished(() => postgres.close())
    assert.deepStrictEqual([...(await runSeed(1, { confirmations: true, postgres }))], [])
  })
})
