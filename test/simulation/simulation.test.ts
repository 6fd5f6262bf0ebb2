import { assert, describe, it } from "@effect/vitest"
import { FAULT_KINDS } from "../../server/devnet/simulated/catalog.ts"
import { isSoak } from "../system/seed.ts"
import { kindsOf, lineupOf, nameOf } from "./lineup.ts"
import { runSeed } from "./run-seed.ts"

/** One node: with an action, with gaps in the block numbers. Several nodes: at the head, at the finalized block. */
const SEEDS = [13, 7, 4, 58]

/** Most of these found a bug once. */
const SOAK_SEEDS = [1, 2, 5, 54, 80, 177, 446]

describe("the whole system over a simulated chain", () => {
  for (const seed of [...SEEDS, ...(isSoak ? SOAK_SEEDS : [])]) {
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
