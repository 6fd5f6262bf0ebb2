import { assert, describe, it } from "@effect/vitest"
import { FAULT_KINDS } from "../../server/devnet/simulated/catalog.ts"
import { kindsOf, lineupOf, nameOf } from "./lineup.ts"
import { runSeed } from "./run-seed.ts"

/** One node: with an action, with rules and gaps in the block numbers. Several nodes: at the head, at the finalized block. */
const SEEDS = [13, 21, 4, 58]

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
