import { assert, describe, it } from "@effect/vitest"
import { ConfigProvider, Context, Effect, Layer, Redacted, Schema, Stream } from "effect"
import { type AnyPlugin, Blockwatcher, DeadLetters, faults, layerSqlite, Resources } from "../../../core/index.ts"
import { endOf, Permanent, Secrets, sinkConformance, SinkPlugin } from "../../../core/plugin/index.ts"
import evmRpc, { evmFunction, testFunction } from "../../../plugins/sources/evm-rpc/index.ts"
import { startNode } from "../../released/chain.ts"
import { temporaryFolder, writeFiles } from "../../support/process.ts"
import { databaseFile, resourcesOf, type Runtime, startRuntime } from "../../support/runtime.ts"
import { waitFor, waitUntil } from "../../support/wait.ts"
import { batchAt, monitorOf, resourceOf, sinkWith, sourceWith } from "./untyped.ts"

class Shop extends Context.Service<Shop, Array<string>>()("test/Shop") {}

/** Notes in the service that a hook has reached it. */
const visit = <A>(hook: string, result?: A) => Shop.useSync((visits) => (visits.push(hook), result!))

const resources = {
  networks: [resourceOf("orders")],
  monitors: [monitorOf("orders", "mine")],
  sinks: [{ ...resourceOf("mine"), retry: { maxAttempts: 1 } }],
}

/** Only the layer gets the service, so the fiber of a request lacks it. */
const startWith = (visits: Array<string>, plugins: ReadonlyArray<AnyPlugin<Shop>>, given: object = resources) => {
  const storage = Layer.unwrap(visit("storage", layerSqlite({ path: ":memory:" })))
  const runtime = Blockwatcher.layer({ storage, plugins, resources: given })
  return Layer.build(Layer.provide(runtime, Layer.succeed(Shop, visits)))
}

const firstLetter = (runtime: Runtime) =>
  waitFor(
    "a dead letter",
    Context.get(runtime, DeadLetters).list({ network: "orders", first: 1, after: null }),
    ({ items }) => items.length > 0,
  ).pipe(Effect.map(({ items }) => items[0]!.node))

describe("a service of the program", () => {
  it.live("reaches a source, also in requests", () =>
    Effect.gen(function* () {
      const found = { _tag: "Found", primary: 1, hash: "a", includes: () => false, contents: visit("contents", []) }
      const hooks = {
        start: visit("start", endOf(0)),
        run: ({ emit, interests }: any) =>
          Effect.flatten(visit("run", interests)).pipe(
            Effect.flatMap((set: any) => emit(batchAt(1, set))),
            Effect.andThen(Effect.never),
          ),
        scan: ({ to, interests }: any) => Stream.fromEffect(visit("scan", batchAt(to, interests))),
        locate: async () => visit("locate", found),
        inspect: () => visit("inspect", { address: "ann", summary: "", kinds: [], proxies: [], abi: null, notes: [] }),
      }
      const source = sourceWith("orders", hooks, {
        make: () => visit("make", hooks),
        presets: visit("presets", []),
        recognise: () => visit("recognise", { id: "orders", summary: "", config: {} }),
      })
      const visits: Array<string> = []
      const runtime = resourcesOf(
        yield* startWith(visits, [source, sinkWith("mine", { deliver: () => visit("deliver") })]),
      )
      yield* waitUntil("the match is delivered", () => visits.includes("deliver"))
      assert.lengthOf(yield* runtime.testMonitor(monitorOf("orders"), 1), 1)
      yield* Stream.runDrain(runtime.backtest(monitorOf("orders"), { from: 1, to: 1 }))
      yield* runtime.explain("orders", { transaction: "t" })
      yield* runtime.inspectAddress("orders", "ann")
      yield* runtime.presets
      yield* runtime.recogniseNode("orders", "node")
      assert.includeMembers(visits, [...Object.keys(hooks), "storage", "make", "contents", "presets", "recognise"])
    }),
  )

  it.live("reaches a sink, also in requests, and its finalizer", () =>
    Effect.gen(function* () {
      const hooks = {
        timeoutMs: 60_000,
        ready: visit("ready"),
        deliver: () => visit("deliver"),
        check: visit("check", { result: "GOOD" }),
      }
      const closing = Effect.addFinalizer(() => visit("close"))
      const sink = sinkWith("mine", {}, { destination: true, make: () => Effect.as(closing, hooks) })
      const visits: Array<string> = []
      const runtime = resourcesOf(yield* startWith(visits, [sink], {}))
      yield* runtime.putSink(resourceOf("mine"))
      assert.deepStrictEqual(yield* runtime.checkSink("mine"), { result: "GOOD", reason: null })
      assert.deepStrictEqual(yield* runtime.testSink("mine"), { result: "GOOD", reason: null })
      assert.includeMembers(visits, ["ready", "deliver", "check", "close"])
    }),
  )

  const price = evmFunction({ signature: "function price() returns (uint256)", run: () => visit("run", 7n) })

  it.live("reaches a function", () =>
    Effect.gen(function* () {
      const config = { chain_id: 31337, urls: [(yield* startNode([1, 2])).url], confirmations: 0 }
      const runtime = yield* startWith([], [evmRpc, price], { networks: [{ id: "eth", module: "evm-rpc", config }] })
      const selector = { kind: "state", reads: { price: { plugin: "price" } } }
      const monitor = { ...monitorOf("eth"), selector, predicate: "reads.price == 7" }
      assert.lengthOf(yield* resourcesOf(runtime).testMonitor(monitor, 1), 1)
    }),
  )

  it.live("can be given to the tests of a plugin", () =>
    Effect.gen(function* () {
      const environment = Layer.succeed(Shop, [])
      const make = () => visit("make", { timeoutMs: 60_000, deliver: () => visit("deliver") })
      const plugin = SinkPlugin.make({ name: "mine", config: Schema.Struct({}), make })
      for (const { effect } of sinkConformance({ plugin, config: {}, environment })) yield* effect
      for (const { effect } of sinkConformance({ plugin, config: {} })) yield* Effect.provide(effect, environment)
      assert.strictEqual(yield* Effect.promise(() => testFunction(price, [], { environment })), 7n)
    }),
  )
})

describe("a service of the runtime", () => {
  it.live("can be taken in make and used in a hook, also after a restart", () =>
    Effect.gen(function* () {
      const make = () =>
        Resources.useSync((own) => ({
          timeoutMs: 60_000,
          deliver: () => Effect.void,
          check: () => Effect.map(own.sinks, ([sink]) => ({ result: "GOOD", reason: sink!.id })),
        }))
      const options = { path: yield* databaseFile, plugins: [sinkWith("mine", {}, { make })] }
      for (const given of [{ sinks: resources.sinks }, {}]) {
        const check = Effect.flatMap(startRuntime({ ...options, resources: given }), (runtime) =>
          resourcesOf(runtime).checkSink("mine"),
        )
        assert.deepStrictEqual(yield* Effect.scoped(check), { result: "GOOD", reason: "mine" })
      }
    }),
  )

  it.live("says so if make uses it before the start", () =>
    Effect.gen(function* () {
      const sink = sinkWith("mine", {}, { make: () => Resources.use(({ sinks }) => sinks) })
      const { message } = yield* Effect.flip(startWith([], [sink], { sinks: resources.sinks }))
      assert.include(message, "Resources cannot be used before the runtime has started")
    }),
  )

  it.live("masks a secret that a hook resolves", () =>
    Effect.gen(function* () {
      const deliver = () =>
        Secrets.use(({ resolve }) => resolve("env:KEY")).pipe(
          Effect.flatMap((key) => new Permanent({ reason: `${Redacted.value(key)} is wrong` })),
        )
      const runtime = yield* startWith([], [sourceWith("orders", {}), sinkWith("mine", { deliver })])
      assert.match((yield* firstLetter(runtime)).reason, /^permanent: \W+ is wrong/)
    }).pipe(Effect.provide(ConfigProvider.layer(ConfigProvider.fromUnknown({ KEY: "open-sesame-please" })))),
  )
})

it.live.each([
  ["sink", "make", "Shop"],
  ["sink", "deliver", "Effect.succeed({ timeoutMs: 60000, deliver: () => Shop })"],
  ["source", "make", "Shop"],
  ["source", "run", "Effect.succeed({ start: Effect.succeed(endOf(0)), run: () => Shop })"],
])("a fault names the service that a dropped-in $0 lacks in $1", ([kind, , made]) =>
  Effect.gen(function* () {
    const [folder, path] = [yield* temporaryFolder, yield* databaseFile]
    const [source, sink] = [sourceWith("orders", {}), sinkWith("mine", {})]
    yield* Effect.scoped(startRuntime({ path, plugins: [source, sink], resources, startAfter: Effect.never }))
    yield* writeFiles(folder, {
      "dropped.mjs": `import { Context, Effect } from "effect"
        import { endOf } from "blockwatcher/plugin"
        import { ${kind}With } from "${new URL("untyped.ts", import.meta.url)}"
        const Shop = Context.Service("test/Shop")
        export default ${kind}With("${(kind === "sink" ? sink : source).name}", {}, { make: () => ${made} })`,
    })
    const plugins = [kind === "sink" ? source : sink]
    const runtime = yield* startRuntime({ path, plugins, pluginDirectories: [folder] })
    yield* waitFor("a fault names the service", Effect.provideContext(faults, runtime), (all) =>
      JSON.stringify(all).includes("Service not found: test/Shop"),
    )
  }),
)
