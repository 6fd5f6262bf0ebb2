import { assert, describe, it } from "@effect/vitest"
import { hasProviders, lineupOf } from "./lineup.ts"
import { MUTANTS } from "./mutants.ts"
import { hasRules } from "./rules/rules.ts"
import { runSeed } from "./run-seed.ts"

/** The most seeds tried per mutant. Most are caught by the first. */
const MOST_SEEDS = 50

const TIMEOUT_MS = 900_000

describe("the simulation finds", () => {
  for (const mutant of MUTANTS) {
    it(
      `that ${mutant.name}`,
      async () => {
        const { firstSeed = 1 } = mutant
        for (let seed = firstSeed; seed < firstSeed + MOST_SEEDS; seed++) {
          if (hasProviders(seed) !== (mutant.needsProviders === true)) continue
          if (hasRules(seed) !== (mutant.needsRules === true)) continue
          // Such a network sees no reorganisation.
          if (mutant.about?.has("Chain") && lineupOf(seed)?.finalized) continue
          const violations = await runSeed(seed, { mutant })
          if (violations.some((violation) => mutant.shows.test(violation))) return
        }
        assert.fail(`not found within ${MOST_SEEDS} seeds`)
      },
      TIMEOUT_MS,
    )
  }
})
