import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { namedRangeLimit } from "../../../../../../server/devnet/simulated/faults/capacity.ts"
import { crowdedBlooms } from "../../../../../../server/devnet/simulated/faults/missing-logs.ts"
import { Random } from "../../../../../../server/devnet/simulated/random.ts"
import { live } from "../../live.ts"
import { EVENTS, type Following, following, SAMPLES } from "./following.ts"

/** A measurement has a few polls and samples, so where they fall decides a few percent. */
const NOISE = 1.06

const CASES: ReadonlyArray<Following & { readonly limit: number; readonly about: string }> = [
  { about: "Ethereum", blockMs: 12_000, limit: 10, faults: [crowdedBlooms()] },
  { about: "2 s a block, with confirmations", blockMs: 2000, limit: 5, config: { confirmations: 12 } },
  { about: "a fast chain", blockMs: 250, limit: 10 },
  { about: "a fast chain with crowded blooms", blockMs: 250, limit: 5, faults: [crowdedBlooms()] },
  { about: "a fast chain without samples", blockMs: 250, limit: 1000, interests: [EVENTS] },
  { about: "a fast chain with trust_logs", blockMs: 250, limit: 10, config: { trust_logs: true } },
  { about: "the same with confirmations", blockMs: 250, limit: 1000, config: { trust_logs: true, confirmations: 5 } },
]

describe("a longer poll_interval_ms", () => {
  for (const { about, limit, faults = [], config, ...rest } of CASES)
    live(
      `never costs more: ${about}, in ranges of ${limit}`,
      Effect.gen(function* () {
        const random = new Random(1, about)
        // With `trust_logs`, more than ten blocks take a second call for logs. Twice as many blocks make up for that.
        const tenBlocksMs = config !== undefined && "trust_logs" in config ? 10 * rest.blockMs : 0
        const isAcrossSecondCall = (shorter: number, longer: number) =>
          shorter <= tenBlocksMs && tenBlocksMs < longer && longer < 2 * shorter
        const costs: Array<readonly [number, number]> = []
        for (let ms = 1000; ms < 90_000; ms = Math.round(ms * (1.1 + 1.2 * random.next()))) {
          const { pass, measure, stop } = yield* following({
            interests: [EVENTS, SAMPLES],
            ...rest,
            config: { ...config, poll_interval_ms: ms },
            faults: [namedRangeLimit(limit), ...faults],
          })
          yield* pass(Math.max(4 * ms, 20 * rest.blockMs))
          const { units } = yield* measure(Math.max(60_000, 50 * rest.blockMs, 6 * ms))
          yield* stop
          const comparable = costs.filter(([before]) => !isAcrossSecondCall(before, ms))
          const least = Math.min(...comparable.map(([, before]) => before))
          costs.push([ms, Math.round(10 * units) / 10])
          assert.isAtMost(units, NOISE * least, `units for each block, by interval: ${costs.join("; ")}`)
        }
      }),
    )
})
