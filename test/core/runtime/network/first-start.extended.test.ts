import { assert, describe, it } from "@effect/vitest"
import { Clock, Effect } from "effect"
import { Blockwatcher, layerSqlite, type SinkEvent } from "../../../../core/index.ts"
import { BlocksPlugin } from "../../../../plugins/shared/blocks/api.ts"
import { ledgerNode } from "../../../plugins/shared/json-rpc/ledger-node.ts"
import { HOUR_MS } from "../../../support/constants.ts"
import { waitForCheckpoint, waitForNetwork } from "../../../support/network.ts"
import { databaseFile, resourcesOf, type Runtime, startRuntime } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"

/** A chain of 10 old blocks, each of which pays alice. Its clock is off by `skewMs`. */
const makeOldChain = Effect.fnUntraced(function* (skewMs = 0) {
  const node = yield* ledgerNode()
  const times = Array.from({ length: 11 }, () => Date.now() - HOUR_MS + skewMs)
  const plugin = BlocksPlugin.make({
    name: "coins",
    blockMs: 5000,
    confirmations: 0,
    fields: { to: { kind: "address" }, height: { kind: "int" } },
    ping: "getHeight",
    identify: (call) => call("getChain"),
    latest: (call) => call("getHeight"),
    block: async (_, number) => ({
      number,
      hash: `h${number}`,
      parent: `h${number - 1}`,
      time: times[number]!,
      events: [{ to: "alice", height: BigInt(number) }],
    }),
  })
  const paid: Array<number> = []
  const options = (config: object = {}) =>
    ({
      plugins: [plugin],
      resources: {
        networks: [
          { id: "test", module: "coins", config: { chain: "main", url: node.url, poll_interval_ms: 10, ...config } },
        ],
        lists: [{ id: "customers", values: [] }],
        monitors: [{ id: "paid", network: "test", selector: { to: { list: "customers" } }, sinks: ["mine"] }],
        sinks: [
          {
            id: "mine",
            deliver: async (sent: SinkEvent) => sent.type === "match" && paid.push(Number(sent.event["height"])),
          },
        ],
      },
    }) satisfies Parameters<typeof startRuntime>[0]
  const mine = (height = 13) => {
    while (node.height < height) times[++node.height] = Math.floor((Date.now() + skewMs) / 1000) * 1000
  }
  return { node, paid, options, mine }
})

const addAlice = (runtime: Runtime) => resourcesOf(runtime).changeList("customers", { add: ["alice"] })

const errorOf = (runtime: Runtime) => Effect.map(resourcesOf(runtime).monitors, ([monitor]) => monitor!.error)

const clockAhead = (ms: number) =>
  Effect.map(Clock.Clock, (real): Clock.Clock => {
    const now = () => real.currentTimeMillisUnsafe() + ms
    return Object.assign(Object.create(real), { currentTimeMillisUnsafe: now, currentTimeMillis: Effect.sync(now) })
  })

const untilError = (runtime: Runtime) => waitForNetwork(runtime, "it has an error", ({ error }) => error !== null)

describe("a new network that starts at the latest block", () => {
  it.live("misses nothing after a change of a list", () =>
    Effect.gen(function* () {
      const { paid, options, mine } = yield* makeOldChain()
      const runtime = yield* startRuntime(options())
      yield* addAlice(runtime)
      mine()
      yield* waitForCheckpoint(runtime, "test", 13)
      assert.includeMembers(paid, [11, 12, 13])
    }),
  )

  it.live.each([
    ["the layer is built", true],
    ["the layer is built", false],
    ["putMonitor", true],
  ] as const)("misses nothing after %s (block times: %s)", ([step, blockTimes]) =>
    Effect.gen(function* () {
      const { paid, options, mine } = yield* makeOldChain()
      const { plugins, resources } = options()
      const monitor = { ...resources.monitors[0]!, selector: { to: "alice" } }
      const runtime = yield* startRuntime({
        plugins: [{ ...plugins[0]!, blockTimes }],
        resources: { ...resources, monitors: step === "putMonitor" ? [] : [monitor] },
      })
      if (step === "putMonitor") yield* resourcesOf(runtime).putMonitor(monitor)
      mine()
      yield* waitForCheckpoint(runtime, "test", 13)
      assert.includeMembers(paid, [11, 12, 13])
    }),
  )

  it.live("warns after an outage if the chain's clock lags, across restarts and edits, until a backfill", () =>
    Effect.gen(function* () {
      const { node, paid, options, mine } = yield* makeOldChain(-HOUR_MS)
      const path = yield* databaseFile
      const { plugins, resources } = options()
      const monitors = [{ ...resources.monitors[0]!, selector: { to: "alice" } }]
      const start = startRuntime({ path, plugins, resources: { ...resources, monitors } })
      node.fault = () => ({ code: -28, message: "Loading" })
      yield* Effect.scoped(Effect.tap(start, untilError))
      mine()
      node.fault = () => undefined
      yield* Effect.scoped(Effect.tap(start, (first) => waitForCheckpoint(first, "test", 13)))
      const runtime = yield* Effect.provideService(start, Clock.Clock, yield* clockAhead(8 * 24 * HOUR_MS))
      yield* waitForNetwork(runtime, "it runs", ({ state }) => state === "RUNNING")
      yield* resourcesOf(runtime).putMonitor({ ...monitors[0]!, predicate: "height > 1" })
      const advice = yield* errorOf(runtime)
      assert.match(advice ?? "", /before block 13 may be missing.*`blockwatcher backfill paid --from 11 --sink mine`/)
      mine(14)
      yield* waitForCheckpoint(runtime, "test", 14)
      yield* resourcesOf(runtime).backfillMonitor("paid", { from: 11, sinks: ["mine"] })
      yield* waitFor("all is well", errorOf(runtime), (error) => error === null && paid.includes(11))
    }),
  )

  it.live("has its start when Blockwatcher.start returns", () =>
    Effect.gen(function* () {
      const { options } = yield* makeOldChain()
      yield* Effect.promise(async () => {
        await using service = await Blockwatcher.start({ storage: layerSqlite({ path: ":memory:" }), ...options() })
        assert.isNotNull((await service.resources.networks())[0]!.checkpoint)
      })
    }),
  )

  it.live("reads the blocks since its creation when a restart corrects its login", () =>
    Effect.gen(function* () {
      const { node, paid, options, mine } = yield* makeOldChain()
      const path = yield* databaseFile
      node.login = "user:right"
      const wrong = startRuntime({ path, ...options({ login: "user:wrong" }) })
      yield* wrong.pipe(Effect.tap(addAlice), Effect.tap(untilError), Effect.scoped)
      mine()
      const runtime = yield* startRuntime({ path, ...options({ login: node.login }) })
      yield* waitForCheckpoint(runtime, "test", 13)
      assert.deepStrictEqual(paid, [11, 12, 13])
    }),
  )

  it.live.each([
    ["reads the blocks since its creation", 0, [11, 12, 13]],
    ["reads them although the chain's clock lags by 15 s", -15_000, [11, 12, 13]],
    ["warns if the chain's times are ahead", 2 * HOUR_MS, [13]],
    ["warns if the chain's times are made up", -20_000 * HOUR_MS, [13]],
  ] as const)("after an outage %s", ([, skewMs, expected]) =>
    Effect.gen(function* () {
      const { node, paid, options, mine } = yield* makeOldChain(skewMs)
      node.fault = () => ({ code: -28, message: "Loading" })
      const runtime = yield* startRuntime(options())
      yield* addAlice(runtime)
      yield* untilError(runtime)
      mine()
      node.fault = () => undefined
      yield* waitForCheckpoint(runtime, "test", 13)
      assert.deepStrictEqual(paid, [...expected])
      assert.match(
        (yield* errorOf(runtime)) ?? "",
        expected.length === 3 ? /^$/ : /before block 13 may be missing.*backfill/,
      )
    }),
  )
})
