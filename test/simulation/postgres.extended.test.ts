import { assert, describe, it } from "@effect/vitest"
import { Postgres } from "../support/postgres.ts"
import { runSeed } from "./run-seed.ts"

describe("the whole system over a simulated chain", { timeout: 1_800_000 }, () => {
  it("holds back matches for sinks and an action that wait for confirmations on PostgreSQL", async (test) => {
    const postgres = await Postgres.start()
    test.onTestFinished(() => postgres.close())
    assert.deepStrictEqual(await runSeed(1, { confirmations: true, postgres }), [])
  })
})
