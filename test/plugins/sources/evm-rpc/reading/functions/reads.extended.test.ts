import { assert, describe } from "@effect/vitest"
import { Effect, Stream } from "effect"
import { parseAbi } from "viem"
import { assertMonitor } from "../../../../../../core/services/trials/assert-monitor.ts"
import evmRpc, { evmFunction } from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER, transfer } from "../../../../../../server/devnet/simulated/transfer.ts"
import { listen } from "../../../../../support/listen.ts"
import { waitUntil } from "../../../../../support/wait.ts"
import { inRealTime } from "../../live.ts"
import { monitor, watch } from "../details/watch.ts"
import { assetsOf, countingChain } from "../../sampling/watch.ts"

const transfers = { kind: "event", event: TRANSFER } as const
const abi = parseAbi(["function totalAssets() view returns (uint256)"])

/** Four blocks, each with two transfers of its number. Every read gives the number of its block. */
const setUp = Effect.gen(function* () {
  const chain = countingChain({ state: (_, { number }) => BigInt(number) })
  chain.mine(4, (number) => [transfer(1, 2, 3, number), transfer(1, 2, 3, number)])
  return { chain, node: yield* simulatedNode(chain) }
})

describe("a read of a plugin's function", () => {
  inRealTime(
    "runs once per block and arguments, and only for events that could still match",
    Effect.gen(function* () {
      const { node } = yield* setUp
      const runs: Array<bigint> = []
      const worth = evmFunction({
        signature: "function worth(address token, uint256 amount) returns (uint256 usd, bool isLarge)",
        run: async ([address, amount], { client, block }) => {
          runs.push(block.number)
          return [amount * (await client.readContract({ address, abi, functionName: "totalAssets" })), amount > 3n]
        },
      })
      const reads = { n: assetsOf(addressOf(0)), w: { plugin: "worth", args: ["$address", "$args.value"] } }
      const predicate = "reads.w.usd > 0 && args.value != 1 && reads.n != 2"
      const monitors = ["a", "b"].map((id) => monitor(id, { ...transfers, reads }, predicate))
      const { events, resources } = yield* watch({ url: node.url }, monitors, { functions: [worth] })
      yield* waitUntil("all match", () => events("a").length + events("b").length === 8)
      assert.deepStrictEqual(events("a")[0].reads.w, { usd: "9", isLarge: false })
      assert.deepStrictEqual(events("b")[3].reads.w, { usd: "16", isLarge: true })
      yield* resources.explain("a", { block: 4 })
      const items = yield* Stream.runCollect(resources.backtest(monitors[0], { from: 1, to: 4 }, { saveTest: true }))
      assert.include(JSON.stringify(items.at(-1)), "isLarge")
      const test = [{ args: { value: 5n }, reads: { n: 1n, w: { usd: 7n } }, expect: "match" }] as const
      yield* Effect.promise(() =>
        assertMonitor({ monitor: monitors[0] as any, plugins: [evmRpc, worth], events: test }),
      )
      assert.deepStrictEqual(runs.toSorted(), [3n, 4n])
    }),
  )

  inRealTime(
    "lists and samples members, and a backtest says that it used the web",
    Effect.gen(function* () {
      const { node } = yield* setUp
      let asked = 0
      const url = yield* listen((_, response) => response.end(`${++asked}`))
      const functions = [
        evmFunction({ signature: "function coins() returns (string[])", run: () => Effect.succeed(["eth", "btc"]) }),
        evmFunction({
          signature: "function price(string coin) returns (uint256)",
          run: async ([coin], { fetch }) => BigInt(await (await fetch(`${url}/${coin}`)).text()),
        }),
      ]
      const now = { plugin: "price", args: ["$key"], decimals: 2, unit: "USD" }
      const reads = { now, before: { ...now, blocks_ago: 1 } }
      const prices: any = monitor("prices", { kind: "state", every: 1, window: "1h", each: { plugin: "coins" }, reads })
      const { events, matches, resources } = yield* watch({ url: node.url }, [prices], { functions })
      yield* waitUntil("all are sampled", () => events("prices").length === 8)
      for (const { reads: values, previous } of events("prices").slice(2))
        assert.strictEqual(values.before, previous.reads.now)
      assert.match((yield* resources.message(matches("prices")[0])).text, /^now of eth is 0\.\d+ USD/)
      const problemsOf = (definition: any) =>
        Effect.map(Stream.runCollect(resources.backtest(definition, { from: 1, to: 4 })), (items) =>
          items.findLast((item) => item._tag === "BacktestProgress")!.problems.join(),
        )
      assert.include(yield* problemsOf(prices), 'function "price" used the web')
      assert.strictEqual(asked, 10)
      const reading = (read: object) => monitor("new", { ...transfers, reads: { read } })
      assert.include(yield* problemsOf(reading({ plugin: "price", args: ["sol"] })), "used the web")
      assert.strictEqual(yield* problemsOf(reading({ plugin: "coins" })), "")
    }),
  )
})
