import { assert, it } from "@effect/vitest"
import { casesOf, isLong } from "../../support/seed.ts"
import { expectToPass, seedsFrom } from "../command.ts"

const SEEDS = casesOf(seedsFrom(1, 20), seedsFrom(21, 300))

const TITLE = `${SEEDS.length} small seeds lose, invent, double or hasten no payment or payout`

it(
  isLong ? `${TITLE}, and 20 repeat exactly in another process and order` : TITLE,
  { timeout: 2_400_000 },
  async () => {
    const traces = await expectToPass(["--small"], SEEDS)
    assert.strictEqual(new Set(traces.values()).size, SEEDS.length)
    if (!isLong) return
    for (const [seed, trace] of await expectToPass(["--small"], SEEDS.slice(-20).toReversed()))
      assert.strictEqual(trace, traces.get(seed), `the trace of seed ${seed}`)
  },
)
