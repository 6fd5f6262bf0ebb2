import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { TestClock } from "effect/testing"
import { watchStandstill } from "../../../../../../core/runtime/network/lag/standstill.ts"
import { isLocalNode } from "../../../../../../plugins/sources/evm-rpc/following/head/local-or-public.ts"
import { makeLagWatch } from "../../../../../../plugins/sources/evm-rpc/following/head/lag-watch.ts"
import { HALT_MS } from "../../../../../../plugins/sources/evm-rpc/following/head/regular-blocks.ts"
import type { Chain } from "../../../../../../plugins/sources/evm-rpc/reading/chain.ts"
import { RpcFailure } from "../../../../../../plugins/sources/evm-rpc/rpc/errors.ts"
import type { Nodes, RpcNode } from "../../../../../../plugins/sources/evm-rpc/rpc/nodes.ts"
import type { Header } from "../../../../../../plugins/sources/evm-rpc/wire/header.ts"

const NOW = 1_800_000_000

/** Watches a chain whose blocks came after these seconds, the last one `age` seconds ago. */
const watching = Effect.fnUntraced(function* (
  intervals: ReadonlyArray<number>,
  age = 0,
  {
    chainId = 777,
    version = "Geth",
    transactions = 1,
    first = 0,
    waitingFor = "",
    hasPast = true,
    automine = false,
  } = {},
) {
  const call = ({ method }: { readonly method: string }) =>
    Effect.succeed(method === "hardhat_getAutomine" ? automine : version)
  const client = { label: "node", call }
  const node = { client, trouble: { lags: () => {} } } as unknown as RpcNode
  const nodes = { list: [node], on: (_: RpcNode, use: () => unknown) => use() } as unknown as Nodes
  yield* TestClock.setTime(NOW * 1000)
  const times = [NOW - age]
  for (const interval of intervals.toReversed()) times.unshift(times[0]! - interval)
  const at = (number: number) => ({ number, transactions, timestamp: Math.floor(times[number - first]!) }) as Header
  const latest = () => at(first + times.length - 1)
  const headersOn: Chain["headersOn"] = (_, numbers) =>
    hasPast
      ? Effect.succeed({ latest: latest(), headers: numbers.map(at) })
      : Effect.fail(new RpcFailure({ kind: "missing", reason: "no such block" }))
  const watch = yield* makeLagWatch({ nodes, headersOn } as Chain, chainId, 1000)
  let error: string | null = null
  const judge = yield* watchStandstill({ isLocal: isLocalNode(chainId, node) }, (text) => (error = text))
  const poll = Effect.gen(function* () {
    const head = latest()
    const facts = { latest: head.number, confirmed: head.number, time: head.timestamp! * 1000, standstillMs: HALT_MS }
    yield* judge.polled({ ...facts, rhythm: watch.rhythmOf(node, head) }, waitingFor || null)
    yield* watch.polled(node, head, false)
    return error
  })
  const after = (seconds: number) => Effect.andThen(TestClock.adjust(seconds * 1000), poll)
  yield* poll
  return {
    judge,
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
      const { judge, after } = yield* watching(every(20))
      assert.isAtMost(judge.dueAt(), (NOW + 110) * 1000)
      yield* TestClock.setTime(judge.dueAt())
      assert.isNotNull(yield* after(0))
      assert.strictEqual(judge.dueAt(), Infinity)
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
  ["Hardhat, whose blocks on demand happen to be regular", false, every(12), { chainId: 31_337, automine: true }],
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

it.effect("a frozen node is reported after five minutes if it does not serve the blocks before its head", () =>
  Effect.gen(function* () {
    const { after } = yield* watching(every(12), 0, { hasPast: false })
    assert.isNull(yield* after(299))
    assert.include(yield* after(1), "no node has had a new block")
  }),
)

describe("blocks that wait for confirmations", () => {
  const waitingFor = "block 1 has 4 of 12 confirmations"

  it.effect("are no error in the gaps of a young 12 s chain, with missed slots, but when that chain stops", () =>
    Effect.gen(function* () {
      const { after, mine } = yield* watching([12], 0, { chainId: 1, waitingFor })
      for (const seconds of [36, 12, 12, 48]) yield* mine(seconds)
      assert.isNull(yield* after(12))
      const error = yield* after(240)
      assert.include(error, "stands still at block 5: block 1 has 4 of 12 confirmations")
      assert.notInclude(error, "set confirmations to 0")
    }),
  )

  it.effect("are an error on an idle fork of Ethereum, as on any local chain", () =>
    Effect.gen(function* () {
      const fork = { chainId: 1, version: "anvil/v1.3.0", first: 20_000_000, waitingFor }
      const { after } = yield* watching(IRREGULAR, 0, fork)
      assert.isNull(yield* after(39))
      assert.match((yield* after(1))!, /stands still at block 20000100: .* set confirmations to 0$/)
    }),
  )

  it.effect("are no error on a long chain that makes blocks on demand", () =>
    Effect.gen(function* () {
      const { after } = yield* watching(IRREGULAR, 0, { first: 20_000_000, waitingFor })
      assert.isNull(yield* after(86_400))
    }),
  )
})
