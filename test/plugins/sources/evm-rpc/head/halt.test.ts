import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { makeLagWatch } from "../../../../../plugins/sources/evm-rpc/head/lag-watch.ts"
import type { Chain } from "../../../../../plugins/sources/evm-rpc/reading/chain.ts"
import type { Nodes, RpcNode } from "../../../../../plugins/sources/evm-rpc/rpc/nodes.ts"
import type { Header } from "../../../../../plugins/sources/evm-rpc/wire/header.ts"

const NOW = 1_800_000_000

/** Watches a chain whose blocks came after these seconds, the last one `age` seconds ago. */
const watching = Effect.fnUntraced(function* (
  intervals: ReadonlyArray<number>,
  age = 0,
  { chainId = 777, version = "Geth", transactions = 1 } = {},
) {
  const client = { label: "node", call: () => Effect.succeed(version) }
  const node = { client, trouble: { lags: () => {} } } as unknown as RpcNode
  const nodes = { list: [node], on: (_: RpcNode, use: () => unknown) => use() } as unknown as Nodes
  yield* TestClock.setTime(NOW * 1000)
  const times = [NOW - age]
  for (const interval of intervals.toReversed()) times.unshift(times[0]! - interval)
  const at = (number: number) => ({ number, transactions, timestamp: Math.floor(times[number]!) }) as Header
  const latest = () => at(times.length - 1)
  const headersOn: Chain["headersOn"] = (_, numbers) => Effect.succeed({ latest: latest(), headers: numbers.map(at) })
  const watch = yield* makeLagWatch({ nodes, headersOn } as Chain, chainId, 1000)
  const poll = Effect.suspend(() => Effect.andThen(watch.polled(node, latest(), false), watch.error))
  const after = (seconds: number) => Effect.andThen(TestClock.adjust(seconds * 1000), poll)
  yield* poll
  return {
    watch,
    after,
    /** Checks that there is no error until the next block, which comes after these seconds. */
    mine: Effect.fnUntraced(function* (seconds: number) {
      assert.isNull(yield* after(seconds))
      times.push((yield* Clock.currentTimeMillis) / 1000)
      assert.isNull(yield* poll)
    }),
  }
})

const every = (seconds: number, count = 1000) => Array<number>(count).fill(seconds)

describe("a chain with regular blocks", () => {
  it.effect.each([12, 20])("of %i s is reported within two minutes of its halt, but not for missed slots", (slot) =>
    Effect.gen(function* () {
      const { after, mine } = yield* watching(every(slot))
      for (const slots of [1, 1, 2, 1, 5, 1]) yield* mine(slots * slot)
      assert.include(yield* after(110), `while one usually comes every ${slot} s`)
    }),
  )

  it.effect.each([0.25, 2, 12, 20])("of %d s is reported as soon if it halts right after a start", (slot) =>
    Effect.gen(function* () {
      assert.isNotNull(yield* (yield* watching(every(slot))).after(110))
    }),
  )

  it.effect("is reported as soon if it halted shortly before a start", () =>
    Effect.gen(function* () {
      const { after } = yield* watching(every(12), 80)
      assert.isNull(yield* after(10))
      assert.isNotNull(yield* after(20))
    }),
  )

  it.effect("is polled in time for that, however long the wait would be", () =>
    Effect.gen(function* () {
      const { watch, after } = yield* watching(every(20))
      assert.isAtMost(watch.dueAt(), (NOW + 110) * 1000)
      yield* TestClock.setTime(watch.dueAt())
      assert.isNotNull(yield* after(0))
      assert.strictEqual(watch.dueAt(), Infinity)
    }),
  )
})

it.effect.each(
  Object.entries({
    "irregular blocks": Array.from({ length: 100 }, (_, i) => -13 * Math.log(((i * 0.618) % 1) + 0.001)),
    "bursts of blocks on demand": Array.from({ length: 1000 }, (_, i) => (i % 50 === 0 ? 600 : 1)),
    "a first burst": every(1, 30),
    "slow blocks": every(60),
  }),
)("a chain with %s is not reported after a pause of four minutes", ([, intervals]) =>
  Effect.gen(function* () {
    const { after } = yield* watching(intervals)
    for (const seconds of [110, 130]) assert.isNull(yield* after(seconds))
  }),
)

const IRREGULAR = Array.from({ length: 100 }, (_, i) => 1 + ((i * 37) % 90))

for (const [name, isReported, intervals, options] of [
  ["anvil", false, IRREGULAR, { chainId: 31_337, transactions: 0 }],
  ["anvil with a block time", true, every(12), { chainId: 31_337 }],
  ["a fork of Ethereum on anvil", false, IRREGULAR, { chainId: 1, version: "anvil/v1.3.0" }],
  ["a chain that makes blocks on demand", false, IRREGULAR, {}],
  ["a chain with irregular blocks, also empty ones", true, IRREGULAR, { transactions: 0 }],
  ["a chain with slow regular blocks", true, every(60), {}],
  ["Arbitrum One", true, IRREGULAR, { chainId: 42_161 }],
] as const)
  it.effect(`a day without a block is ${isReported ? "an" : "no"} error on ${name}`, () =>
    Effect.gen(function* () {
      const { after, mine } = yield* watching(intervals, 0, options)
      for (const seconds of [12, 12]) yield* mine(seconds)
      assert.strictEqual((yield* after(86_400)) !== null, isReported)
    }),
  )

it.effect("a day without a block is no error on anvil with regular, made-up times", () =>
  Effect.gen(function* () {
    const { after } = yield* watching(every(12), -3_600, { chainId: 31_337 })
    assert.isNull(yield* after(86_400))
  }),
)
