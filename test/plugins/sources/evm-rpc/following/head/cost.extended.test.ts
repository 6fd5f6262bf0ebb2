import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { failsLongRanges, namedRangeLimit } from "../../../../../../server/devnet/simulated/faults/capacity.ts"
import { overloaded, resultLimit } from "../../../../../../server/devnet/simulated/faults/limits.ts"
import { crowdedBlooms } from "../../../../../../server/devnet/simulated/faults/missing-logs.ts"
import { transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { positions } from "../../driver.ts"
import { live } from "../../live.ts"
import { EVENTS, following, SAMPLES } from "./following.ts"

const interests = [EVENTS, SAMPLES]

describe("the cost of following", () => {
  live(
    "is one header and one call for logs for each block of Ethereum with trust_logs, and most answers are filtered",
    Effect.gen(function* () {
      const config = { poll_interval_ms: 12_000, trust_logs: true }
      const { pass, measure } = yield* following({ blockMs: 12_000, config, faults: [crowdedBlooms()], interests })
      yield* pass(120_000)
      const { headers, logs, calls, longestMs } = yield* measure(600_000)
      assert.isAtMost(headers, 1.03)
      assert.isAtMost(logs, 1.03)
      assert.isAtMost(longestMs, 13_000)
      const forLogs = calls.filter(({ method }) => method === "eth_getLogs")
      assert.isAbove(forLogs.filter(({ params }) => params[0].address !== undefined).length, forLogs.length / 2)
    }),
  )

  for (const [refusal, fault] of [
    ["names", namedRangeLimit(10)],
    ["hides", failsLongRanges(10, { form: "an error for each call", message: "no" })],
  ] as const)
    live(
      `is a header for each block of a fast chain, and logs in ranges whose limit the node ${refusal}`,
      Effect.gen(function* () {
        const config = { poll_interval_ms: 10_000 }
        const { pass, measure, driven } = yield* following({ blockMs: 250, config, faults: [fault], interests })
        yield* pass(200_000)
        const { headers, logs, longestMs } = yield* measure(120_000)
        assert.isAtMost(headers, 1.06)
        assert.isAtMost(logs, 0.13)
        assert.isAtMost(longestMs, 13_000)
        assert.deepStrictEqual(driven.troubles, [])
      }),
    )

  live(
    "is under 3.6 million units a day on a fast chain with trust_logs and ranges of 10",
    Effect.gen(function* () {
      const config = { poll_interval_ms: 10_000, trust_logs: true }
      const { pass, measure } = yield* following({ blockMs: 250, config, faults: [namedRangeLimit(10)], interests })
      yield* pass(30_000)
      const { unitsPerDay, longestMs } = yield* measure(120_000)
      assert.isBelow(unitsPerDay, 3_600_000)
      assert.isAtMost(longestMs, 13_000)
    }),
  )

  for (const plan of ["alchemy", "infura", "quicknode", "drpc"] as const)
    live(
      `lets a fast chain keep up on ${plan} with trust_logs, also after an outage`,
      Effect.gen(function* () {
        const config = { poll_interval_ms: 10_000, trust_logs: true }
        const { node, pass, measure } = yield* following({ blockMs: 250, config, plan, interests })
        yield* pass(30_000)
        const recover = node.misbehave(overloaded())
        yield* pass(15_000)
        recover()
        yield* pass(90_000)
        const { headers, longestMs } = yield* measure(60_000)
        assert.isBelow(headers, 0.5)
        assert.isAtMost(longestMs, 13_000)
      }),
    )

  live(
    "is few headers to find a sampled block among those of a poll",
    Effect.gen(function* () {
      const config = { poll_interval_ms: 15_000, trust_logs: true }
      const { pass, measure } = yield* following({ blockMs: 250, config, interests })
      yield* pass(45_000)
      const { headers } = yield* measure(180_000)
      // In 30 s, two polls take three each. Halving would add 12.
      assert.isAtMost(headers * 120, 6 + 7)
    }),
  )

  live(
    "has a header twice only as the proof for logs, also with confirmations and samples",
    Effect.gen(function* () {
      const config = { poll_interval_ms: 15_000, confirmations: 12 }
      const { pass, measure } = yield* following({ blockMs: 12_000, config, interests })
      yield* pass(300_000)
      const { headers, logs } = yield* measure(600_000)
      // Logs are asked for together with their last header.
      assert.isAtMost(headers, 1 + logs + 0.03)
    }),
  )

  for (const [confirmations, most] of [
    [0, 1.15],
    [12, 1.35],
  ] as const)
    live(
      `is little more than a header for each block of a fast chain at the default interval, with ${confirmations} confirmations`,
      Effect.gen(function* () {
        const { pass, measure } = yield* following({ blockMs: 250, config: { confirmations }, interests })
        yield* pass(15_000)
        const { headers, logs, longestMs } = yield* measure(60_000)
        assert.isAtMost(headers, most)
        assert.isAtMost(logs, 0.34)
        assert.isAtMost(longestMs, 2000 + 250 * confirmations)
      }),
    )

  live(
    "loses no log if unfiltered ranges are too large for the node",
    Effect.gen(function* () {
      const logs = (block: number) => [1, 2, 3].map((i) => transfer(block % 50 === i ? 1 : 99, 2, 3, 4))
      const faults = [crowdedBlooms(), resultLimit(20)]
      const { pass, chain, driven } = yield* following({
        blockMs: 250,
        config: { poll_interval_ms: 5000 },
        faults,
        logs,
      })
      yield* pass(60_000)
      const wanted = chain.canonicalLogs(100, driven.upTo).filter(({ log }) => log.address === EVENTS.selector.address)
      assert.isAbove(wanted.length, 12)
      assert.deepStrictEqual(
        positions(driven.events),
        wanted.map(({ block, index }) => `${block}:${index}`),
      )
    }),
  )
})
