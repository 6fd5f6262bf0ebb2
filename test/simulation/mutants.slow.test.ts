import { assert, describe, it } from "@effect/vitest"
import { simulate } from "./command.ts"
import { lineupOf } from "./lineup.ts"
import { MUTANTS } from "./mutants.ts"
import { hasProviders, hasRules } from "./seed-kinds.ts"

/** The most seeds tried per mutant. Most are caught by the first. */
const MOST_SEEDS = 50

const TIMEOUT_MS = 900_000

describe("the simulation finds", () => {
  for (const [index, mutant] of MUTANTS.entries()) {
    it(
      `that ${mutant.name}`,
      async () => {
        const { firstSeed = 1 } = mutant
        const flags = ["--mutant", `${index}`, ...(mutant.needsRepairs ? ["--repairs"] : [])]
        for (let seed = firstSeed; seed < firstSeed + MOST_SEEDS; seed++) {
          if (hasProviders(seed) !== (mutant.needsProviders === true)) continue
          if (hasRules(seed) !== (mutant.needsRules === true)) continue
          // Such a network sees no reorg.
          if (mutant.about?.has("Chain") && lineupOf(seed)?.finalized) continue
          const lines = (await simulate(flags, [seed])).split("\n").map((line) => line.trim())
          if (lines.some((line) => mutant.shows.test(line)))
            return assert.include(lines, `To repeat it: npm run simulate -- ${flags.join(" ")} --seed ${seed}`)
        }
        assert.fail(`not found within ${MOST_SEEDS} seeds`)
      },
      TIMEOUT_MS,
    )
  }
})
