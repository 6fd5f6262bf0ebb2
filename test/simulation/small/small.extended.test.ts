import { assert, it } from "@effect/vitest"
import { casesOf, isLong } from "../../support/seed.ts"
import { expectToPass, seedsFrom } from "../command.ts"

/** These play each of `DEPLOYS`, in that order. Some of them declare: 101 and 145 play the same one without and with that. */
const WITH_DEPLOYS = [179, 139, 11, 101, 145, 105, 21, 25, 29, 123, 37, 43]

/** With those, these play each ledger on each chain. */
const WITHOUT_DEPLOYS = [1, 2, 4, 6, 8, 9, 10, 12, 14, 16, 17, 18, 20]

const SEEDS = casesOf([...WITHOUT_DEPLOYS, ...WITH_DEPLOYS], seedsFrom(26, 250))

const DEPLOYS = [
  "roll: add and drop a monitor",
  "roll: add and drop actions",
  "roll: rename a monitor",
  "roll: rename a monitor with its action",
  "roll: rename an action",
  "roll: add a monitor, roll it back and add it again",
  "services: an owner without actions",
  "services: split the actions",
  "services: a sleeping worker",
  "services: a one-off script",
  "services: retire what another service runs",
]

const ALWAYS_REACHED = [
  ...DEPLOYS,
  "a deploy while matches wait for confirmations",
  "a rolling change of overlapping monitors",
  "a former name that is declared late",
  "a dropped action that the operator retires",
  "possible duplicates to cancel",
  "possible duplicates to retry",
  "missed matches that the operator repairs",
  "one request in several processes",
  "a repeat of a request that was accepted",
  "a repeat of a request that was rolled back",
  "a bank that demands UUIDs",
  "a batch of several events",
  "an action that starts using batches",
  "an action that stops using batches",
]

/** Only many seeds are sure to reach these, some of which depend on the product's timing. */
const RARE = [
  ...DEPLOYS.flatMap((name) => [`${name}, declared`, `${name}, undeclared`]),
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
