/*
 * What `defineNetwork` and `defineSink` accept. Only the compiler reads this file. test/installs/config-mistakes.ts tries
 * the mistakes of every plugin against the packed package.
 */
import { Config, Context, Effect, type Layer, Redacted, Schema } from "effect"
import { Blockwatcher, defineNetwork, defineSink, layerSqlite, Resources } from "blockwatcher"
import type { NetworkDefinition, ResourceInputs, SinkDefinition } from "blockwatcher"
import { SinkPlugin } from "blockwatcher/plugin"
import evmRpc from "blockwatcher/plugins/evm-rpc"
import webhook from "blockwatcher/plugins/webhook"
import { startTest, TestKit } from "blockwatcher/testing"

const storage = layerSqlite({ path: ":memory:" })
const silent = { timeoutMs: 1000, deliver: async () => {} }

// Any value may be a Config, any text may be Redacted, and any integer may be a bigint.
const network = defineNetwork({
  id: "local",
  module: evmRpc,
  journalDepth: 100n,
  config: {
    chain_id: Config.Int("CHAIN_ID"),
    urls: [Config.Redacted("RPC_URL"), Redacted.make("https://node.example"), "env:THIRD_URL"],
    ws_url: Config.String("WS_URL"),
    confirmations: Config.Literals(["safe", "finalized"], "DEPTH"),
    start: 5n,
    safe_service: Config.all({ api_key: Config.Redacted("SAFE_KEY") }),
  },
})
const sink = defineSink({
  id: "shop",
  module: webhook,
  buffer: "DURABLE",
  config: { url: Config.Redacted("SHOP_URL"), headers: { authorization: Config.Redacted("SHOP_TOKEN") } },
})

// The results are ordinary definitions.
export const plain: [NetworkDefinition, SinkDefinition] = [network, sink]
export const resources: ResourceInputs = { networks: [network], sinks: [sink, { ...sink, id: "copy" }] }
export const runtime: Layer.Layer<Resources, unknown> = Blockwatcher.layer({ storage, resources })
export const started = Blockwatcher.start({ storage, resources: { networks: [network], sinks: [sink] } })
export const tested = startTest({ resources: { networks: [network], sinks: [sink] } })
export const put = Resources.use(({ putNetwork }) => putNetwork(network))

// @ts-expect-error A sink's plugin cannot be the module of a network.
defineNetwork({ id: "local", module: webhook, config: {} })
// @ts-expect-error The module is the plugin, not its name.
defineSink({ id: "shop", module: "webhook", config: {} })
// @ts-expect-error The Config has the wrong type.
defineNetwork({ id: "local", module: evmRpc, config: { chain_id: Config.String("CHAIN_ID") } })
// @ts-expect-error A number is no secret.
defineNetwork({ id: "local", module: evmRpc, config: { chain_id: Redacted.make(1) } })
// @ts-expect-error The keys beside the config are checked too.
defineSink({ id: "shop", module: webhook, buffer: "durable", config: { url: "" } })

// A plugin without keys takes none, and one whose type says nothing about its config takes any.
const keyless = SinkPlugin.make({ name: "keyless", config: Schema.Struct({}), make: async () => silent })
defineSink({ id: "out", module: keyless, config: {} })
// @ts-expect-error It has no such key.
defineSink({ id: "out", module: keyless, config: { level: 1 } })
defineSink({ id: "out", module: webhook as SinkPlugin, config: { level: 1 } })

// A plugin that needs services must be listed, so that the layer requires them.
class Shop extends Context.Service<Shop, { readonly shop: 1 }>()("Shop") {}
const review = SinkPlugin.make({ name: "review", config: Schema.Struct({}), make: () => Effect.as(Shop, silent) })
const staff = defineSink({ id: "staff", module: review, config: {} })
const listed = Blockwatcher.layer({ storage, plugins: [review], resources: { sinks: [staff, sink] } })
export const withShop: Layer.Layer<Resources, unknown, Shop> = listed
// @ts-expect-error The layer requires Shop.
export const withoutShop: Layer.Layer<Resources, unknown> = listed
// @ts-expect-error The plugin is not listed.
Blockwatcher.layer({ storage, resources: { sinks: [staff] } })
// @ts-expect-error It is not listed in a test either.
TestKit.layer({ resources: { sinks: [staff] } })
// @ts-expect-error A program with promises has no services.
void Blockwatcher.start({ storage, resources: { sinks: [staff] } })

// The runtime's own services need no listing.
const curious = SinkPlugin.make({
  name: "curious",
  config: Schema.Struct({}),
  make: () => Effect.succeed({ timeoutMs: 1000, deliver: () => Effect.asVoid(Resources) }),
})
Blockwatcher.layer({ storage, resources: { sinks: [defineSink({ id: "out", module: curious, config: {} })] } })
