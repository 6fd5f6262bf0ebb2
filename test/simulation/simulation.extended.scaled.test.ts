import { assert, describe, it } from "@effect/vitest"
import { FAULT_KINDS } from "../../server/devnet/simulated/catalog.ts"
import { casesOf } from "../support/seed.ts"
import { kindsOf, lineupOf, nameOf } from "./lineup.ts"
import { runSeed } from "./run-seed.ts"

/** One node: with an action (13), with rules and gaps in the block numbers (21). Several: at the head (4), at the finalized block (58). */
const SEEDS = casesOf([13, 4], [21, 58])

describe("the whole system over a simulated chain", () => {
  for (const seed of SEEDS) {
    it(`keeps its promises whatever happens (seed ${seed})`, async () => {
      assert.deepStrictEqual([...(await runSeed(seed))], [])
    })
  }
})

it("the simulation draws from every fault of the catalog, except the one that nothing can detect", () => {
  const lineups = Array.from({ length: 100 }, (_, i) => lineupOf(i + 1)).filter((lineup) => lineup !== null)
  const drawn = new Set(lineups.flatMap((lineup) => kindsOf(lineup, (kind) => kind)).map(nameOf))
  assert.deepStrictEqual(
    FAULT_KINDS.map(nameOf).filter((name) => !drawn.has(name)),
    ["altered-logs"],
  )
})
