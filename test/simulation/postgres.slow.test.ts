import { assert, describe, it } from "@effect/vitest"
import { Postgres } from "../support/postgres.ts"
import { killsOnly } from "./rules/scripts.ts"
import { runSeed } from "./run-seed.ts"

describe("the whole system over a simulated chain", { timeout: 1_800_000 }, () => {
  it("keeps samples, alerts and lists on PostgreSQL", async (test) => {
    const postgres = await Postgres.start()
    test.onTestFinished(() => postgres.close())
    assert.deepStrictEqual(await runSeed(2, { postgres }), [])
  })

  it("keeps reminders, distinct values and reads on another network on PostgreSQL", async (test) => {
    const postgres = await Postgres.start()
    test.onTestFinished(() => postgres.close())
    const steps = ["commitBatch", "commitLate", "invalidate", "rewind"]
    const script = killsOnly(steps.flatMap((step) => [`${step}:before`, `${step}:after`]))
    assert.deepStrictEqual(await runSeed(3, { postgres, moreRules: true, script }), [])
  })
})
