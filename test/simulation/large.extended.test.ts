import { assert, describe, it } from "@effect/vitest"
import { FAULT_KINDS } from "../../server/devnet/simulated/catalog.ts"
import { casesOf, isSoak } from "../support/seed.ts"
import { expectToPass } from "./command.ts"
import { kindsOf, lineupOf, nameOf } from "./lineup.ts"

/** What must hold, the flags that play it, its seeds, and those that only the soak adds. */
type Case = readonly [promise: string, flags: Array<string>, seeds: Array<number>, inSoak: Array<number>]

const CASES = casesOf<Case>(
  // Seed 13 has one node and an action, and seed 4 has several nodes and an action with batches.
  [["keeps its promises whatever happens", [], [13, 4], []]],
  [
    // Seed 11 has rules and several nodes, and seed 58 reads only finalized blocks. Seeds 28 and 133 set `trust_logs` and
    // have gaps in their block numbers, the first with several nodes and the audit.
    ["keeps its promises with other settings", [], [11, 58, 28, 133], [8, 21, 53]],
    // Seed 2 reads whole blocks and traces, and seed 3 ranges of logs.
    ["equals the oracle and a backtest with further gates and reads", ["--more-rules"], [2], [3]],
    ["gives a function that fails, hangs and varies one value per block and arguments", ["--functions"], [3], []],
    ["routes each sink its matches, and closes PagerDuty's incidents", ["--routing"], [1], [6, 7, 8, 12, 18, 20]],
    ["backfills each match once and in order", ["--backfills"], [1, 6], [7, 8]],
    // Seed 6 has forks of up to 99 blocks, and seed 7 has gaps in its block numbers.
    ["tells sinks and an action that wait only of the confirmed chain", ["--confirmations"], [6], [7]],
  ],
)

describe("the whole system over a simulated chain", { timeout: 1_800_000 }, () => {
  it.each(CASES)("%s", async (_, flags, seeds, inSoak) => {
    await expectToPass(flags, isSoak ? [...seeds, ...inSoak] : seeds)
  })
})

it("the simulation draws from every fault of the catalog, except the one that nothing can detect", () => {
  const lineups = Array.from({ length: 100 }, (_, i) => lineupOf(i + 1)).filter((lineup) => lineup !== null)
  const drawn = new Set(lineups.flatMap((lineup) => kindsOf(lineup, (kind) => kind)).map(nameOf))
  assert.deepStrictEqual(
    FAULT_KINDS.map(nameOf).filter((name) => !drawn.has(name)),
    ["altered-logs"],
  )
})
