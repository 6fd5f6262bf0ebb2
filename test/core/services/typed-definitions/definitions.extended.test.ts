import { assert, describe, it } from "@effect/vitest"
import { Config, Effect, Redacted, Schema } from "effect"
import { Blockwatcher, defineNetwork, defineSink, functionSink, layerSqlite, Refused } from "../../../../core/index.ts"
import { assertMonitor } from "../../../../core/index.ts"
import { pluginTools, SinkPlugin } from "../../../../core/plugin/index.ts"
import { startTest } from "../../../../core/testing/index.ts"
import log from "../../../../plugins/sinks/log/index.ts"
import webhook from "../../../../plugins/sinks/webhook/index.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { startNode } from "../../../released/chain.ts"
import { startReceiver } from "../../../support/receiver.ts"
import { databaseFile } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import { blocks, CHAIN, delivery, network, refusalOf, resources, shop, start, transfers } from "./program.ts"

/** A node with one transfer, a receiver, and the variables that lead the program to them. */
const outside = Effect.gen(function* () {
  const node = yield* startNode(blocks(1))
  const receiver = yield* startReceiver()
  return { node, receiver, variables: { RPC_URL: `${node.url}/key`, SHOP_URL: `${receiver.origin}/first` } }
})

const silent = { timeoutMs: 1000, deliver: async () => {} }

describe("defineNetwork and defineSink", () => {
  it("return plain definitions", () => {
    const defined = defineSink({ id: "out", module: log, concurrency: 2, config: { level: "info" } })
    assert.deepStrictEqual<unknown>(defined, { id: "out", module: "log", concurrency: 2, config: { level: "info" } })
  })

  it("refuse a plugin's name, and a plugin of the other kind", () => {
    for (const module of ["evm-rpc", webhook, undefined]) {
      assert.throws(() => defineNetwork({ id: "local", module, config: {} } as never), "must be a source plugin")
    }
  })

  it.live("bring their plugins along, and store references in place of their secrets", () =>
    Effect.gen(function* () {
      const { receiver, variables } = yield* outside
      const runtime = yield* start({ resources }, variables)
      assert.strictEqual((yield* delivery(receiver, 1)).path, "/first")
      const [storedNetwork] = yield* runtime.resources.networks
      const [storedSink] = yield* runtime.resources.sinks
      assert.deepStrictEqual(storedNetwork!.config, { ...CHAIN, url: "env:NETWORK_LOCAL__URL" })
      assert.deepStrictEqual(storedSink!.config, { url: "env:SINK_SHOP__URL" })
    }),
  )

  it.live("work with promises", () =>
    Effect.gen(function* () {
      const { receiver, variables } = yield* outside
      const local = defineNetwork({ ...network, module: evmRpc, config: { ...CHAIN, url: variables.RPC_URL } })
      const hook = defineSink({ id: "shop", module: webhook, config: { url: Redacted.make(variables.SHOP_URL) } })
      const options = { resources: { networks: [local], sinks: [hook], monitors: [transfers] } }
      yield* Effect.acquireRelease(
        Effect.promise(() => Blockwatcher.start({ storage: layerSqlite({ path: ":memory:" }), ...options })),
        (runtime) => Effect.promise(() => runtime.stop()),
      )
      assert.strictEqual((yield* delivery(receiver, 1)).path, "/first")
    }),
  )

  it("work in the test kit, which needs none of their secrets", async () => {
    const values: Array<bigint> = []
    const collect = functionSink({
      id: "collect",
      on: transfers,
      deliver: async (item) => void (item.type === "match" && values.push(item.event.args.value)),
    })
    const secrets = (name: string) => Config.Array(Schema.Redacted(Schema.String), name)
    const networks = [defineNetwork({ id: "local", module: evmRpc, config: { ...CHAIN, urls: secrets("RPC_URLS") } })]
    const signed = defineSink({
      id: "signed",
      module: webhook,
      config: { url: "env:URL", signing_secrets: secrets("KEYS") },
    })
    await using app = await startTest({
      resources: { networks, sinks: [shop, signed, collect], monitors: [transfers] },
    })
    await app.chain.emit(transfers, { args: { value: 5n } })
    assert.deepStrictEqual(values, [5n])
  })

  it("work in the test of a monitor, which needs no secret either", async () => {
    const outcomes = await assertMonitor({
      monitor: transfers,
      network,
      events: [{ args: { value: 5n }, expect: "match" }],
    })
    assert.lengthOf(outcomes, 1)
  })

  it.live("read a Config at any depth, and store its value if that is no secret", () =>
    Effect.gen(function* () {
      const { node } = yield* outside
      const local = defineNetwork({
        id: "local",
        module: evmRpc,
        config: {
          chain_id: Config.Int("CHAIN_ID"),
          urls: Config.Array(Schema.String, "RPC_URLS"),
          confirmations: Config.Literal("finalized", "DEPTH"),
          max_block_range: Config.Int("UNSET").pipe(Config.withDefault(undefined)),
          abi_services: Config.succeed(false as const),
          safe_service: { api_key: Config.String("SAFE_KEY") },
          start: 1n,
        },
      })
      const variables = {
        CHAIN_ID: "31337",
        RPC_URLS: `${node.url}/a,${node.url}/b`,
        DEPTH: "finalized",
        SAFE_KEY: "k",
      }
      const runtime = yield* start({ resources: { networks: [local] } }, variables)
      const [stored] = yield* runtime.resources.networks
      assert.deepStrictEqual(stored!.config, {
        chain_id: 31337,
        urls: ["env:NETWORK_LOCAL__URLS_0", "env:NETWORK_LOCAL__URLS_1"],
        confirmations: "finalized",
        abi_services: false,
        safe_service: { api_key: "env:NETWORK_LOCAL__SAFE_SERVICE_API_KEY" },
        start: 1,
      })
    }),
  )

  it.live("give each its own secret to sinks and keys whose names differ only in punctuation", () =>
    Effect.gen(function* () {
      const { receiver, variables } = yield* outside
      const ids = ["a-b", "a_b", "A-b"]
      const sinks = ids.map((id) => {
        const headers = { "x-key": Redacted.make(`dash of ${id}`), x_key: Redacted.make(`underscore of ${id}`) }
        return defineSink({ id, module: webhook, config: { url: Redacted.make(`${receiver.origin}/${id}`), headers } })
      })
      yield* start({ resources: { networks: [network], sinks, monitors: [{ ...transfers, sinks: ids }] } }, variables)
      const requests = yield* receiver.waitUntil((all) => new Set(all.map(({ path }) => path)).size === ids.length)
      for (const { path, headers } of requests) {
        assert.include(headers, { "x-key": `dash of ${path.slice(1)}`, x_key: `underscore of ${path.slice(1)}` })
      }
    }),
  )

  it.live("use a changed secret at the next start, although the stored definition is the same", () =>
    Effect.gen(function* () {
      const { receiver, variables } = yield* outside
      const storage = layerSqlite({ path: yield* databaseFile })
      const first = yield* start({ storage, resources }, variables)
      yield* delivery(receiver, 1)
      const [before] = yield* first.resources.sinks
      yield* first.stop

      const longer = yield* startNode(blocks(2))
      const changed = { RPC_URL: longer.url, SHOP_URL: `${receiver.origin}/second` }
      const second = yield* start({ storage, resources }, changed)
      assert.strictEqual((yield* delivery(receiver, 2)).path, "/second")
      const [after] = yield* second.resources.sinks
      assert.strictEqual(after!.revision, before!.revision)
    }),
  )
})

describe("the secrets of a user's plugin", () => {
  it.live("reach it in every way in which it can declare them", () =>
    Effect.gen(function* () {
      const seen: Array<unknown> = []
      const mine = SinkPlugin.make({
        name: "mine",
        config: Schema.Struct({
          token: Schema.RedactedFromValue(Schema.String),
          pin: Schema.RedactedFromValue(Schema.Int),
          login: Schema.Struct({ password: Schema.Redacted(Schema.String) }),
          url: Schema.String,
        }),
        sensitive: ["url"],
        make: async ({ token, pin, login, url }) => {
          const { secret } = pluginTools()
          seen.push([Redacted.value(token), Redacted.value(pin), Redacted.value(login.password), await secret(url)])
          return silent
        },
      })
      const config = {
        token: Config.Redacted("TOKEN"),
        pin: Config.Int("PIN"),
        login: { password: Redacted.make("the password") },
        url: Config.String("URL"),
      }
      const sinks = [defineSink({ id: "out", module: mine, config })]
      const runtime = yield* start({ resources: { sinks } }, { TOKEN: "the token", PIN: "4711", URL: "the url" })
      assert.deepStrictEqual(seen.at(-1), ["the token", 4711, "the password", "the url"])
      const [stored] = yield* runtime.resources.sinks
      assert.containSubset(stored!.config, { token: "env:SINK_OUT__TOKEN", pin: "env:SINK_OUT__PIN" })
    }),
  )

  it.live("are refused if it would take the reference for the secret", () =>
    Effect.gen(function* () {
      const config = Schema.Struct({ token: Schema.String })
      const naive = SinkPlugin.make({
        name: "naive",
        config,
        sensitive: ["token"],
        masksSecrets: true,
        make: async () => silent,
      })
      const sinks = [defineSink({ id: "out", module: naive, config: { token: Redacted.make("the token") } })]
      const { message } = yield* refusalOf({ resources: { sinks } })
      assert.match(
        message,
        /sinks.0.config.token: .*does not resolve that reference; declare the key as Schema.Redacted/,
      )
    }),
  )
})

describe("a start with typed definitions", () => {
  it.live("refuses a secret that is no text, if no reference can stand for it", () =>
    Effect.gen(function* () {
      const config = Schema.Struct({ pin: Schema.Int, hidden: Schema.RedactedFromValue(Schema.Boolean) })
      const mine = SinkPlugin.make({ name: "mine", config, sensitive: ["pin"], make: async () => silent })
      const hidden = Redacted.make(true) as never
      const sinks = [defineSink({ id: "out", module: mine, config: { pin: Config.Int("PIN"), hidden } })]
      const { message } = yield* refusalOf({ resources: { sinks } }, { PIN: "4711" })
      assert.match(
        message,
        /config.pin: is a secret of the type number.*config.hidden: is a secret of the type boolean/,
      )
    }),
  )

  it.live("names every variable that is not set", () =>
    Effect.gen(function* () {
      const error = yield* refusalOf({ resources })
      assert.instanceOf(error, Refused)
      assert.match(error.message, /networks.0.config.url: RPC_URL is not set.*sinks.0.config.url: SHOP_URL is not set/)
    }),
  )

  it.live("refuses a Redacted where the plugin declares no secret, and does not show it", () =>
    Effect.gen(function* () {
      for (const body_template of [Redacted.make("hunter-two"), Config.Redacted("TEMPLATE")]) {
        const sinks = [defineSink({ id: "out", module: webhook, config: { url: "http://127.0.0.1:1", body_template } })]
        const { message } = yield* refusalOf({ resources: { sinks } }, { TEMPLATE: "hunter-two" })
        assert.match(message, /sinks.0.config.body_template: is Redacted, but .* does not declare a secret here/)
        assert.notInclude(message, "hunter-two")
      }
    }),
  )

  it.live("checks the rules across keys", () =>
    Effect.gen(function* () {
      const networks = [defineNetwork({ id: "local", module: evmRpc, config: { chain_id: 1 } })]
      assert.match((yield* refusalOf({ resources: { networks } })).message, /networks.0.config.url/)
    }),
  )

  it.live("takes a copy with other keys, and says what to do if the copy has another config", () =>
    Effect.gen(function* () {
      const { variables } = yield* outside
      const runtime = yield* start({ resources: { sinks: [{ ...shop, id: "copy" }] } }, variables)
      assert.containSubset(yield* runtime.resources.sinks, [{ id: "copy", config: { url: "env:SINK_COPY__URL" } }])

      const networks = [{ ...network, config: { ...network.config, confirmations: 3 } }]
      const withoutPlugin = yield* refusalOf({ resources: { networks } }, variables)
      assert.match(withoutPlugin.message, /networks.0.module: .*defineNetwork/)
      const withPlugin = yield* refusalOf({ plugins: [evmRpc], resources: { networks } }, variables)
      assert.match(
        withPlugin.message,
        /networks.0.config.url: is a Config.*defineNetwork.*without replacing its config/,
      )
    }),
  )

  it.live("accepts a plugin that is listed too, but not another one with its name", () =>
    Effect.gen(function* () {
      const { variables } = yield* outside
      const runtime = yield* start({ plugins: [webhook], resources: { sinks: [shop] } }, variables)
      assert.containSubset(yield* runtime.resources.plugins, [{ name: "webhook", error: null }])
      assert.lengthOf(yield* runtime.resources.plugins, 1)

      const namesake = SinkPlugin.make({ name: "webhook", config: Schema.Struct({}), make: async () => silent })
      const { message } = yield* refusalOf({ plugins: [namesake], resources: { sinks: [shop] } }, variables)
      assert.include(message, 'sinks.0.module: the program has two different sink plugins named "webhook"')
    }),
  )
})

describe("putNetwork and putSink", () => {
  it.live("take a typed definition only without a Config or a Redacted", () =>
    Effect.gen(function* () {
      const { node, receiver, variables } = yield* outside
      const config = Schema.Struct({ token: Schema.Redacted(Schema.String) })
      const mine = SinkPlugin.make({ name: "mine", config, make: async () => silent })
      const runtime = yield* start({ plugins: [evmRpc, webhook, mine] }, variables)
      const { putNetwork, putSink } = runtime.resources
      const redacted = defineSink({ id: "shop", module: webhook, config: { url: Redacted.make(receiver.origin) } })
      const asked = defineSink({ id: "mine", module: mine, config: { token: Redacted.make("the token") } })

      assert.match((yield* Effect.flip(putNetwork(network))).message, /config.url: is a Config.*`resources`/)
      assert.match((yield* Effect.flip(putSink(redacted))).message, /config.url: is a Redacted value.*`resources`/)
      assert.match((yield* Effect.flip(putSink(asked))).message, /config.token: is a Redacted value.*`resources`/)
      assert.isEmpty([...(yield* runtime.resources.networks), ...(yield* runtime.resources.sinks)])

      yield* putNetwork(defineNetwork({ id: "local", module: evmRpc, config: { ...CHAIN, url: node.url } }))
      yield* putSink(defineSink({ id: "shop", module: webhook, config: { url: "env:SHOP_URL" } }))
      assert.lengthOf([...(yield* runtime.resources.networks), ...(yield* runtime.resources.sinks)], 2)
    }),
  )
})

describe("a process without the definitions", () => {
  /** Stores the program, and stops it after its first delivery. */
  const stored = Effect.gen(function* () {
    const { node, receiver, variables } = yield* outside
    const storage = layerSqlite({ path: yield* databaseFile })
    const program = yield* start({ storage, resources }, variables)
    yield* delivery(receiver, 1)
    yield* program.stop
    node.setChain(blocks(2))
    return { storage, receiver, variables }
  })

  const errorsOf = Effect.fnUntraced(function* (runtime: Effect.Success<ReturnType<typeof start>>) {
    const [local] = yield* waitFor("the network fails", runtime.resources.networks, ([first]) => first?.error != null)
    const [sink] = yield* runtime.resources.sinks
    return { network: local!.error!, sink: sink!.error! }
  })

  it.live("names the variables that supply their secrets, and works with those", () =>
    Effect.gen(function* () {
      const { storage, receiver, variables } = yield* stored
      const plugins = [evmRpc, webhook]
      const lacking = yield* start({ storage, plugins }, variables)
      const errors = yield* errorsOf(lacking)
      assert.match(errors.network, /NETWORK_LOCAL__URL is not set.*in `resources` until its blocks are final/)
      assert.match(errors.sink, /SINK_SHOP__URL is not set.*in `resources` until its deliveries are done/)
      yield* lacking.stop

      yield* start({ storage, plugins }, { NETWORK_LOCAL__URL: variables.RPC_URL, SINK_SHOP__URL: variables.SHOP_URL })
      yield* delivery(receiver, 2)
    }),
  )

  it.live("says to keep them listed if they have left resources with their plugins, and loses nothing", () =>
    Effect.gen(function* () {
      const { storage, receiver, variables } = yield* stored
      const emptied = yield* start({ storage, resources: {} }, variables)
      const errors = yield* errorsOf(emptied)
      assert.include(errors.network, "in `resources` until its blocks are final")
      assert.include(errors.sink, "in `resources` until its deliveries are done")
      yield* emptied.stop

      yield* start({ storage, resources }, variables)
      yield* delivery(receiver, 2)
    }),
  )
})
