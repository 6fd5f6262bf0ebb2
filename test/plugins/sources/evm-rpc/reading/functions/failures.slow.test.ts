import { assert, describe, it } from "@effect/vitest"
import { Effect, Result, Schema } from "effect"
import { parseAbi } from "viem"
import { schemaOf } from "../../../../../../core/plugin/typed-monitor.ts"
import { evmFunction, evmState } from "../../../../../../plugins/sources/evm-rpc/index.ts"
import { lateLogs } from "../../../../../../server/devnet/simulated/faults/missing-logs.ts"
import { simulatedNode } from "../../../../../../server/devnet/simulated/node.ts"
import { addressOf, TRANSFER } from "../../../../../../server/devnet/simulated/transfer.ts"
import { listen } from "../../../../../support/listen.ts"
import { databaseFile } from "../../../../../support/runtime.ts"
import { waitFor, waitUntil } from "../../../../../support/wait.ts"
import { live } from "../../live.ts"
import { one, twoChains } from "../../following/for-peers/support.ts"
import { monitor, watch } from "../details/watch.ts"
import { countingChain } from "../../sampling/watch.ts"

const transfers = { kind: "event", event: TRANSFER } as const
const reading = (plugin: string, id = plugin, more = {}) =>
  monitor(id, { ...transfers, reads: { n: { plugin, ...more } } })
const abi = parseAbi(["function totalAssets() view returns (uint256)"])

const assets = evmFunction({
  signature: "function assets() returns (uint256)",
  run: (_, { client }) =>
    client.readContract({ address: addressOf(0) as `0x${string}`, abi, functionName: "totalAssets" }).catch(() => 0n),
})

const setUp = Effect.gen(function* () {
  const chain = countingChain({ state: (_, { number }) => BigInt(number) })
  return { chain, node: yield* simulatedNode(chain) }
})

describe("a plugin's function", () => {
  live(
    "that throws, hangs or gives a wrong type shows in its own monitors, and holds no other while catching up",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      chain.mine(1, one).mine(300)
      let isBroken = true
      const faults = {
        throws: () => Promise.reject(new Error("no price")),
        hangs: () => Effect.never,
        halves: () => 1.5,
      }
      const names = Object.keys(faults)
      const functions = Object.entries(faults).map(([name, fail]) =>
        evmFunction({
          signature: `function ${name}() returns (uint256)` as string,
          run: () => (isBroken ? fail() : 7n),
        }),
      )
      const monitors = [
        ...[...names, "assets"].map((name) => reading(name)),
        reading("throws", "optional", { optional: true }),
        monitor("sampled", { kind: "state", every: 300, reads: { n: { plugin: "throws" } } }),
      ]
      const run = yield* watch({ url: node.url }, monitors, { functions: [...functions, assets] })
      const errors = Effect.map(run.resources.monitors, (all) => new Map(all.map(({ id, error }) => [id, error])))
      yield* run.reach(301)
      yield* waitUntil("the others match", () => run.events("assets").length + run.events("optional").length === 2)
      assert.notInclude((yield* run.deadReasons).join(), "hangs")
      yield* run.untilDead(3)
      const shown = yield* errors
      assert.strictEqual(shown.get("throws"), 'reads: function "throws" failed: no price')
      assert.include(shown.get("sampled"), "no price")
      assert.include(shown.get("hangs"), 'function "hangs" failed: it timed out after 10 s')
      assert.include(shown.get("halves"), "expected a bigint that fits uint256, but found 1.5")
      assert.deepStrictEqual([shown.get("assets"), shown.get("optional")], [null, null])
      isBroken = false
      chain.mine(1, one)
      yield* waitUntil("all match again", () => names.every((id) => run.events(id).length === 1))
      yield* run.resources.recheckNetwork("mainnet", { from: 300, to: 300 })
      yield* waitUntil("the skipped sample matches", () => run.events("sampled").length === 1)
      isBroken = true
      // The recheck has stored its value.
      assert.lengthOf(yield* run.resources.testMonitor(monitors.at(-1) as any, 300), 1)
    }),
  )

  live(
    "that hangs under the gate absence holds only that clock, also over a restart and a fork",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      const path = yield* databaseFile
      chain.mine(4, one).mine(3).mine(5, one)
      const answer = Promise.withResolvers<boolean>()
      const hangs = evmFunction({ signature: "function hangs() returns (bool)", run: () => answer.promise })
      const gate = { type: "absence", window: "20s" }
      const sampling = { kind: "state", every: 4, reads: { n: { plugin: "hangs" } } }
      const monitors = [
        { ...reading("hangs"), gate },
        { ...monitor("sampled", sampling), gate },
        monitor("plain", transfers),
      ]
      const start = watch({ url: node.url }, monitors, { path, functions: [hangs] })
      yield* Effect.scoped(
        Effect.gen(function* () {
          const run = yield* start
          yield* run.reach(12)
          assert.lengthOf(run.events("plain"), 9)
          assert.deepStrictEqual([run.matches("hangs"), run.matches("sampled"), yield* run.deadReasons], [[], [], []])
        }),
      )
      chain.reorg(3, { logs: () => [], length: 4 })
      const run = yield* start
      yield* run.reach(13)
      const warning = Effect.map(run.resources.monitors, (all) => all.find(({ id }) => id === "hangs")!.warning)
      yield* waitFor("it shows its lag", warning, (text) => /is behind: .* block 1,/.test(`${text}`))
      answer.resolve(true)
      const alerts = (id: string) => run.matches(id).map(({ alert, event }) => `${alert.status} ${event.block.number}`)
      yield* waitUntil("the alerts arrive", () => alerts("hangs").length >= 3 && alerts("sampled").length >= 4)
      assert.deepStrictEqual(alerts("hangs"), ["firing 6", "resolved 8", "firing 11"])
      assert.deepStrictEqual(alerts("sampled"), ["firing 6", "resolved 8", "firing 10", "resolved 12"])
      yield* waitFor("it has caught up", warning, (text) => !`${text}`.includes("is behind"))
    }),
  )

  live(
    "stops showing its failure when another monitor has computed the next value",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      chain.mine(1, one)
      const price = evmFunction({
        signature: "function price() returns (uint256)",
        run: (_, { block }) => (block.number === 1n ? Promise.reject(new Error("no price")) : 7n),
      })
      const second = reading("price", "second", { optional: true })
      // It is deferred first, so it computes the values.
      const first = { ...second, id: "first" }
      const run = yield* watch({ url: node.url }, [first, second], { functions: [price] })
      const warning = Effect.map(run.resources.monitors, (all) => `${all.find(({ id }) => id === "second")!.warning}`)
      yield* waitUntil("it matches", () => run.events("second").length === 1)
      assert.include(yield* warning, "no price")
      chain.mine(1, one)
      yield* waitUntil("it matches again", () => run.events("second").length === 2)
      assert.notInclude(yield* warning, "no price")
    }),
  )

  live(
    "waits out an outage of the nodes",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      chain.mine(1, one)
      let runs = 0
      const served = evmFunction({
        signature: "function served() returns (bool)",
        run: (_, { client }) => {
          if (++runs === 1) node.fault = () => ({ error: { code: -32603, message: "internal error" } })
          return client.getBlock().then(Boolean, () => false)
        },
      })
      const run = yield* watch({ url: node.url }, [reading("served")], { functions: [served] })
      yield* waitUntil("it ran more often than it has attempts", () => runs > 7)
      node.fault = () => undefined
      yield* waitUntil("it matches", () => run.events("served").length === 1)
      assert.isTrue(run.events("served")[0].reads.n)
    }),
  )

  live(
    "waits out an outage of its web service, but not for an event that the service alone refuses",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      let outage = 0
      const url = yield* listen((request, response) => {
        if (outage-- === 1) request.socket.destroy()
        else response.writeHead(outage > 0 || request.url === "/1" ? 503 : 200).end()
      })
      const asks = evmFunction({
        signature: "function asks() returns (uint256)" as string,
        run: async (_, { fetch, block }) => ((await fetch(`${url}/${block.number}`)).ok ? block.number : null),
      })
      chain.mine(2, one)
      const run = yield* watch({ url: node.url }, [reading("asks")], { functions: [asks] })
      yield* run.untilDead(1)
      yield* waitUntil("the next event matches", () => run.events("asks").length === 1)

      outage = 5
      chain.mine(1, one)
      const isDecided = Effect.map(
        Effect.orDie(run.deadReasons),
        (dead) => dead.length + run.events("asks").length === 3,
      )
      yield* waitUntil("the event of the outage is decided", isDecided)
      assert.deepStrictEqual(
        run.events("asks").map(({ reads }) => reads.n),
        ["2", "3"],
      )
    }),
  )

  live(
    "is not explained as a match where it gave no value",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      let value: bigint | null = null
      const flaky = evmFunction({ signature: "function flaky() returns (uint256)" as string, run: () => value })
      chain.mine(1, one)
      const run = yield* watch({ url: node.url }, [reading("flaky")], { functions: [flaky] })
      yield* run.untilDead(1)
      value = 1n
      const [explained] = yield* run.resources.explain("flaky", { block: 1 })
      assert.strictEqual(explained!.verdict, "PREDICATE_FAILED")
    }),
  )

  live(
    "cannot turn a node's failure or late logs into a value",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      const logs = evmFunction({
        signature: "function logs() returns (uint8)",
        run: async (_, { client }) => (await client.getLogs()).length,
      })
      chain.mine(1, one)
      node.fault = (method) =>
        method === "eth_call" ? { error: { code: -32603, message: "internal error" } } : undefined
      const run = yield* watch({ url: node.url }, [reading("assets")], { functions: [assets] })
      yield* run.untilDead(1)
      assert.match((yield* run.deadReasons)[0]!, /no node answered/)
      assert.isEmpty(run.events("assets"))
      const late = yield* simulatedNode(chain)
      late.misbehave(lateLogs(2))
      const counting = monitor("logs", { kind: "state", every: 1, reads: { n: { plugin: "logs" } } })
      const { events } = yield* watch({ url: late.url }, [counting], { functions: [logs] })
      yield* waitUntil("it is sampled", () => events("logs").length === 1)
      assert.strictEqual(events("logs")[0].reads.n, "1")
    }),
  )

  live(
    "keeps its values over a restart and a return to a fork, unless its signature changes",
    Effect.gen(function* () {
      const { chain, node } = yield* setUp
      const path = yield* databaseFile
      let runs = 0
      const start = (type: string) => {
        const next = evmFunction({ signature: `function next() returns (${type})` as string, run: () => ++runs })
        return watch({ url: node.url }, [reading("next")], { path, functions: [next] })
      }
      const holds = ({ events }: Effect.Success<ReturnType<typeof start>>, value: string) =>
        waitUntil(`the value is ${value}`, () => events("next").some(({ reads }) => reads.n === value))
      chain.mine(2).mine(1, one)
      yield* Effect.scoped(Effect.flatMap(start("uint8"), (run) => holds(run, "1")))
      const first = chain.reorg(1, { logs: "same", length: 2 })
      const second = yield* Effect.gen(function* () {
        const run = yield* start("uint8")
        yield* holds(run, "2")
        const gone = chain.restore(first)
        chain.mine(2)
        yield* holds(run, "1")
        return gone
      }).pipe(Effect.scoped)
      assert.strictEqual(runs, 2)
      chain.restore(second)
      chain.mine(3)
      // It may first run for the orphaned block, if the last runtime still had that deferral on record.
      const { events } = yield* start("int8")
      yield* waitUntil("the value is new", () => events("next").some(({ reads }) => reads.n > 2))
    }),
  )

  live(
    "reads another network at the time of its block",
    Effect.gen(function* () {
      const { net, base, start, pairs } = yield* twoChains()
      net.mine(2, one)
      base.mine(20)
      const reads = { here: { plugin: "assets" }, there: { plugin: "assets", network: "base" } }
      const both = { id: "both", network: "net", sinks: ["mine"], selector: { ...transfers, reads } }
      yield* start([both], { net: { start: 1 }, functions: [assets] })
      yield* waitUntil("both match", () => pairs("both").length === 2)
      assert.deepStrictEqual(pairs("both").flat(), [1, 6, 2, 12])
    }),
  )

  it("types its run and the monitors that hold it", () => {
    const owners = evmFunction({
      signature: "function owners((address who, uint8 rank)[] all) returns (address[] list, uint8 top)",
      run: async ([all]) => ({ list: all.map(({ who }) => who), top: all[0]!.rank }),
    })
    assert.throws(() => evmFunction({ signature: "function none()" as string, run: () => 1 }), /return type is missing/)
    const each = { plugin: owners, args: [[]] }
    const typed = evmState({ id: "m", network: "net", sinks: [], each, reads: { n: { plugin: assets } } })
    assert.deepStrictEqual(typed.selector["reads"], { n: { plugin: "assets" } })
    const json = { kind: "state", key: addressOf(1), reads: { n: "5" }, block: { number: 1, hash: "0x" } }
    const { key, reads } = Schema.decodeUnknownSync(Result.getOrThrow(schemaOf(typed)))(json)
    assert.deepStrictEqual([key satisfies `0x${string}`, reads.n satisfies bigint | null], [addressOf(1), 5n])
  })
})
