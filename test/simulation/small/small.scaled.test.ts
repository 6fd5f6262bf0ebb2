import { assert, it } from "@effect/vitest"
import { casesOf, isLong } from "../../support/seed.ts"
import { expectToPass, seedsFrom } from "../command.ts"

/** The first twenty lack the kinds of deploy that 21 and 25 play. */
const SEEDS = casesOf([...seedsFrom(1, 21), 25], seedsFrom(26, 250))

const ALWAYS_REACHED = [
  "roll: add and drop a monitor",
  "roll: add and drop actions",
  "roll: rename a monitor",
  "roll: rename a monitor with its action",
  "roll: rename an action",
  "roll: split off a process without actions",
  "roll: split the actions",
  "a rolling change of overlapping monitors",
  "possible duplicates to cancel",
  "possible duplicates to retry",
  "one request in several processes",
  "a repeat of a request that was accepted",
  "a repeat of a request that was rolled back",
  "a bank that demands UUIDs",
]

/** These depend on the product's timing, so only many seeds are sure to reach them. */
const RARE = [
  "a former name that is brought back",
  "a rejected repeat of a paid call",
  "a rejected repeat of an unpaid call",
  "a returned deposit that is applied again",
]

const TITLE = `${SEEDS.length} small seeds lose, invent, double or hasten no payment or payout`

it(
  isLong ? `${TITLE}, and 20 repeat exactly in another process and order` : TITLE,
  { timeout: 2_400_000 },
  async () => {
    const traces = await expectToPass(["--small"], SEEDS, [...ALWAYS_REACHED, ...(isLong ? RARE : [])])
    assert.strictEqual(new Set(traces.values()).size, SEEDS.length)
    if (!isLong) return
    for (const [seed, trace] of await expectToPass(["--small"], SEEDS.slice(-20).toReversed()))
      assert.strictEqual(trace, traces.get(seed), `the trace of seed ${seed}`)
  },
)
