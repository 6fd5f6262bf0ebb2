import { assert, describe } from "@effect/vitest"
import { Effect } from "effect"
import { namedRangeLimit } from "../../../../../server/devnet/simulated/faults/capacity.ts"
import { noStateOverrides } from "../../../../../server/devnet/simulated/faults/state.ts"
import { lacksMethod } from "../../../../../server/devnet/simulated/faults/transport.ts"
import { addressOf } from "../../../../../server/devnet/simulated/transfer.ts"
import { makeSource } from "../driver.ts"
import { live } from "../live.ts"
import { assetsOf } from "../sampling/watch.ts"
import { EVENTS, type Following, following } from "../following/head/following.ts"

const VAULTS = {
  id: "vaults",
  selector: {
    kind: "state",
    every: "30s",
    each: Array.from({ length: 10 }, (_, i) => ({ key: addressOf(1000 + i) })),
    reads: {
      x: assetsOf("$key"),
      coin: { balance: "$key" },
      code: { code: "$key" },
      slot: { storage: "$key", slot: 0 },
    },
  },
} as const

const ETHEREUM = { blockMs: 12_000, config: { poll_interval_ms: 12_000 } }
const ROLLUP = { blockMs: 250, config: { poll_interval_ms: 15_000, trust_logs: true } }

const CASES: Readonly<Record<string, Following>> = {
  "Ethereum with the default interval": { blockMs: 12_000 },
  "Ethereum with one poll for each block": ETHEREUM,
  "Ethereum with a poll a minute": { blockMs: 12_000, config: { poll_interval_ms: 60_000 } },
  "a node without state overrides": { ...ETHEREUM, faults: [noStateOverrides("refuses")] },
  "blocks of 2 s with trust_logs": { ...ROLLUP, blockMs: 2000 },
  "a rollup with the default interval": { blockMs: 250 },
  "a rollup with a long interval": { blockMs: 250, config: { poll_interval_ms: 10_000 } },
  "a rollup with a very long interval": { blockMs: 200, config: { poll_interval_ms: 60_000 } },
  "a rollup with trust_logs": ROLLUP,
  "a rollup with trust_logs and ranges of 10": { ...ROLLUP, faults: [namedRangeLimit(10)] },
  "a rollup whose node serves no logs": { ...ROLLUP, faults: [lacksMethod("eth_getLogs")] },
}

describe("the forecast is within a fifth of the calls that are made", () => {
  const interests = [EVENTS, VAULTS]
  for (const [name, options] of Object.entries(CASES))
    live(
      `for ${name}`,
      Effect.gen(function* () {
        const { node, pass, measure } = yield* following({ ...options, interests })
        const isQuick = options.blockMs < 1000 && options.config === undefined
        const ms = isQuick ? 30_000 : options.blockMs < 1000 ? 180_000 : 240_000
        yield* pass(ms)
        const made = ((yield* measure(ms)).calls.length * 86_400_000) / ms
        const source = yield* makeSource({ chain_id: 1, confirmations: 0, url: node.url, ...options.config })
        const { followingCalls, selectorCalls } = yield* source.forecast!(interests)
        assert.closeTo((followingCalls + selectorCalls) / made, 1, 0.2)
      }),
    )
})
