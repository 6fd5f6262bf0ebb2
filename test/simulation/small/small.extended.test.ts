import { assert, it } from "@effect/vitest"
import { casesOf, isLong } from "../../support/seed.ts"
import { expectToPass, seedsFrom } from "../command.ts"

const SEEDS = seedsFrom(1, isLong ? 275 : 120)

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

const PAYOUTS = [
  "a seed without trouble",
  "a repair that credits",
  "a restore with the tables",
  "a restore without the tables",
  "a restore beside an event store",
  "a new generation that is refused",
  "a rejected repeat of a paid call",
  "the bank forgets its keys",
  "the bank knows the key in a reason",
  "outcome_unknown, and the bank has paid",
  "outcome_unknown, and the bank has not paid",
  "records_lost, and the operator runs repair",
  ...["returned", "restored", "records_lost"].flatMap((code) =>
    ["retry", "cancel"].map((command) => `${code}, and the operator runs ${command}`),
  ),
]

/** The situations that some seed of the suite `slow` must reach. */
const REACHED = [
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
  ...DEPLOYS.flatMap((name) => [`${name}, declared`, `${name}, undeclared`]),
  "a rejected repeat of a paid call",
  "a rejected repeat of an unpaid call",
  "a returned deposit that is applied again",
  "take the ledger away",
  ...["changeList", "putList", "a file", "resources"].flatMap((route) =>
    ["reading", "behind"].map((state) => `lists: ${route}, while ${state}`),
  ),
  ...["paused", "down"].map((state) => `lists: changeList, while ${state}`),
  ...["former_recipient", "list_change_unsure", "no_longer_selected"].flatMap((code) =>
    ["sent", "discarded"].map((decision) => `lists: ${code} is ${decision}`),
  ),
  "lists: an undone removal",
  "lists: a move that removes first",
  "lists: a move that adds first",
  "lists: a move by one seed",
  "lists: a node that comes back behind",
  "lists: a move with moveTo",
  "lists: a token that is dropped in its list",
  "lists: a token that is dropped by an edit",
  "lists: a minimum that rises",
  "lists: a deleted monitor",
  "lists: a renamed monitor",
  "lists: replay all, while payments are set aside",
  "lists: a fork",
  "lists: a rewind",
  "lists: a backfill",
  "lists: a kill",
  "lists: a restore",
  ...PAYOUTS.map((name) => `payouts: ${name}`),
]

it(
  `${SEEDS.length} small seeds lose, invent, double or hasten no payment or payout, and 4 repeat exactly in another process and order`,
  { timeout: 2_400_000 },
  async () => {
    const traces = await expectToPass(["--small"], SEEDS, casesOf(DEPLOYS, REACHED))
    assert.strictEqual(new Set(traces.values()).size, SEEDS.length)
    for (const [seed, trace] of await expectToPass(["--small"], SEEDS.slice(-4).toReversed()))
      assert.strictEqual(trace, traces.get(seed), `the trace of seed ${seed}`)
  },
)

it.skipIf(isLong)(
  "a deposit does not vanish if its monitor is deleted during a rewind",
  { timeout: 120_000 },
  async () => {
    await expectToPass(["--small", "--lists"], [71])
  },
)

it.skipIf(isLong)(
  "moves are judged across deleted monitors, outages, rewinds and restores",
  { timeout: 300_000 },
  async () => {
    await expectToPass(["--small", "--lists"], [84, 234, 255, 299, 317, 332, 357, 400, 427, 445, 447, 459, 483])
  },
)

it.skipIf(isLong)(
  "addresses are removed and moved on a cluster",
  { tags: ["PostgreSQL"], timeout: 600_000 },
  async () => {
    await expectToPass(["--small", "--postgres"], [1, 4])
  },
)
