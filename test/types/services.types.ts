/* The services that a runtime requires. Only the compiler reads this file, here and against the packed package. */
import { Context, Effect, Layer, Schema, Stream } from "effect"
import { type AnyPlugin, Blockwatcher, layerSqlite, Resources, type RuntimeOptions } from "blockwatcher"
import {
  Egress,
  endOf,
  Secrets,
  type Sink,
  sinkConformance,
  SinkPlugin,
  sourceConformance,
  SourcePlugin,
} from "blockwatcher/plugin"
import { BlocksPlugin } from "blockwatcher/plugin/blocks"
import { DestinationPlugin } from "blockwatcher/plugin/destination"
import { pollNodes } from "blockwatcher/plugin/json-rpc"
import evmRpc, { evmFunction, evmState } from "blockwatcher/plugins/evm-rpc"
import webhook from "blockwatcher/plugins/webhook"

class Shop extends Context.Service<Shop, { readonly shop: 1 }>()("Shop") {}
class Bank extends Context.Service<Bank, { readonly bank: 1 }>()("Bank") {}
class Mail extends Context.Service<Mail, { readonly mail: 1 }>()("Mail") {}

/** `exactly<X>()` compiles only if the layer requires all of `X` and no more. */
declare const requires: <A, E, R>(
  layer: Layer.Layer<A, E, R>,
) => {
  exactly<X>(...mismatch: 0 extends 1 & R ? [R] : [R, X] extends [X, R] ? [] : [R]): void
}
declare const untyped: any

const storage = layerSqlite({ path: ":memory:" })
const needs = <P extends AnyPlugin<unknown>>(plugin: P) => requires(Blockwatcher.layer({ storage, plugins: [plugin] }))

const named = { name: "mine", config: Schema.Struct({ url: Schema.String }) }
const timeoutMs = 1000

// Sinks.
const sink = SinkPlugin.make({ ...named, make: () => Effect.as(Shop, { timeoutMs, deliver: async () => {} }) })
needs(sink).exactly<Shop>()
const ofThree = SinkPlugin.make({
  ...named,
  make: Effect.fn(function* ({ url }) {
    yield* Effect.all([Shop, Egress, Secrets, Resources, Effect.scope])
    return { timeoutMs, deliver: (event) => Effect.as(Bank, url + event.type), ready: Effect.all([Mail, Secrets]) }
  }),
})
needs(ofThree).exactly<Shop | Bank | Mail>()
const asyncSink = SinkPlugin.make({
  ...named,
  make: async () => ({ timeoutMs, deliver: async (event) => Effect.as(Shop, event.type), ready: Bank }),
})
needs(asyncSink).exactly<Shop | Bank>()
const generated = SinkPlugin.make({
  ...named,
  make: ({ url }) =>
    Effect.gen(function* () {
      yield* Shop
      return {
        timeoutMs,
        deliver: Effect.fn(function* (event) {
          return [yield* Bank, url, event.type]
        }),
        check: Effect.succeed({ result: "GOOD", reason: null }),
      }
    }),
})
needs(generated).exactly<Shop | Bank>()
// @ts-expect-error A delivery has no scope.
SinkPlugin.make({ ...named, make: () => Effect.succeed({ timeoutMs, deliver: () => Effect.scope }) })
// @ts-expect-error A sink needs a timeout.
SinkPlugin.make({ ...named, make: () => Effect.as(Shop, { deliver: () => Effect.void }) })

// Sources.
const described = { ...named, selector: Schema.Struct({ least: Schema.Int }), describe: () => ({ problems: [] }) }
const start = Effect.succeed(endOf(0))
const source = SourcePlugin.make({
  ...described,
  make: ({ url }) =>
    Effect.gen(function* () {
      yield* Effect.as(Shop, url)
      return {
        start,
        run: (run) => Effect.andThen(Effect.all([Bank, Effect.scope, run.interests]), Effect.never),
        scan: ({ interests }) =>
          Stream.drain(Stream.fromEffect(Effect.as(Mail, interests.interests[0]!.selector.least))),
      }
    }),
})
needs(source).exactly<Shop | Bank | Mail>()
const live = SourcePlugin.make({
  ...described,
  resumable: false,
  presets: Effect.as(Shop, []),
  recognise: (url) => Effect.andThen(Effect.all([Bank, Egress]), Effect.die(url)),
  make: async () => ({ start, run: (run) => pollNodes({ list: [] }, run, 1, Effect.as(Mail, "idle" as const)) }),
})
needs(live).exactly<Shop | Bank | Mail>()
const mixed = SourcePlugin.make({
  ...described,
  resumable: false,
  make: (_config) =>
    Effect.succeed({
      start: Effect.as(Shop, endOf(0)),
      head: () => Effect.flatMap(Bank, () => Effect.callback(() => {})),
      run: (run) => Effect.flatMap(run.interests, (set) => Effect.die(set.interests[0]!.selector.least)),
    }),
})
needs(mixed).exactly<Shop | Bank>()
const traced = SourcePlugin.make({
  ...described,
  resumable: false,
  make: Effect.fn(function* ({ url }) {
    yield* Effect.as(Shop, url)
    return { start, run: (run) => Effect.flatMap(run.interests, (set) => Effect.die(set.interests[0]!.selector.least)) }
  }),
})
needs(traced).exactly<Shop>()

// Kits and functions.
const destination = DestinationPlugin.make({
  ...named,
  sensitive: [],
  make: ({ url }) => Effect.as(Shop, { address: url, post: ({ card }) => Effect.as(Bank, card), check: () => Mail }),
})
needs(destination).exactly<Shop | Bank | Mail>()
const blocks = BlocksPlugin.make({
  name: "mine",
  fields: {},
  blockMs: 1,
  confirmations: 0,
  ping: "ping",
  identify: (call) => call("chain"),
  latest: () => Effect.as(Shop, 1),
  block: (_, number) => Effect.as(Bank, { number, hash: "a", parent: "", time: 0, events: [] }),
})
needs(blocks).exactly<Shop | Bank>()
const price = evmFunction({ signature: "function price() returns (uint256)", run: () => Effect.as(Bank, 1n) })
needs(price).exactly<Bank>()
evmState({ id: "price", network: "eth", reads: { price: { plugin: price } } })

// A whole program.
const ownStorage = Layer.unwrap(Effect.as(Effect.all([Mail, Secrets]), storage))
requires(Blockwatcher.layer({ storage: ownStorage, plugins: [evmRpc, webhook, sink, price] })).exactly<
  Shop | Bank | Mail
>()
requires(
  Blockwatcher.layer({
    storage,
    plugins: [
      evmRpc,
      SinkPlugin.make({
        ...named,
        make: ({ url }) => Effect.succeed({ timeoutMs, deliver: () => Effect.as(Shop, url) }),
      }),
    ],
  }),
).exactly<Shop>()
requires(Blockwatcher.layer({ storage, plugins: untyped ? [sink] : [evmRpc, price] })).exactly<Shop | Bank>()
requires(Blockwatcher.layer({ storage, plugins: [] })).exactly<never>()
const shop = Layer.succeed(Shop, { shop: 1 })
const runtime = Blockwatcher.layer({ storage, plugins: [sink] })
Effect.runFork(Layer.launch(Layer.provide(runtime, shop)))
// @ts-expect-error Shop is missing.
Effect.runFork(Layer.launch(runtime))
// @ts-expect-error Shop is missing.
void Blockwatcher.start({ storage, plugins: [sink] })
// @ts-expect-error An annotation cannot hide a service.
export const hidden: AnyPlugin = price

// Conformance checks.
Effect.runFork(sinkConformance({ plugin: sink, config: {}, environment: shop })[0]!.effect)
// @ts-expect-error Shop is missing.
Effect.runFork(sinkConformance({ plugin: sink, config: {} })[0]!.effect)
// @ts-expect-error Bank is missing.
Effect.runFork(sourceConformance({ plugin: blocks, config: {}, selectors: [], environment: shop })[0]!.effect)

// Annotations, type arguments and untyped values, as 0.7.0 took them.
const annotated: SinkPlugin<{ readonly url: string }> = SinkPlugin.make<{ readonly url: string }>({
  ...named,
  make: () => Effect.as(Secrets, { timeoutMs, deliver: () => Effect.void }),
})
const options: RuntimeOptions<unknown> = { storage, plugins: [annotated, evmRpc, { ...webhook, name: "other" }] }
requires(Blockwatcher.layer(options)).exactly<never>()
requires(Blockwatcher.layer<unknown, never, never, never, never>(options)).exactly<never>()
requires(Blockwatcher.layer({ storage: untyped, plugins: untyped })).exactly<never>()
export const promised: SinkPlugin = SinkPlugin.make({
  ...named,
  make: () => new Promise((resolve) => resolve({ timeoutMs, deliver: async (event) => event.type })),
})
export const wrapping = <Config>(inner: SinkPlugin<Config>): SinkPlugin<Config> =>
  SinkPlugin.make({ ...inner, make: (config) => Effect.map(inner.make(config), (made) => ({ ...made, timeoutMs })) })
export const renamed = <Config, Selector>(inner: SourcePlugin<Config, Selector>): SourcePlugin<Config, Selector> =>
  SourcePlugin.make({ ...inner, name: "other" })
export const ofSink = <Built extends Sink>(built: Built): SinkPlugin =>
  SinkPlugin.make({ ...named, make: () => Effect.succeed(built) })
export const ofWork = <A>(work: () => Promise<A>): SinkPlugin =>
  SinkPlugin.make({ ...named, make: async () => ({ timeoutMs, deliver: work }) })
export const ofEffect = <A>(work: Effect.Effect<A>): SinkPlugin =>
  SinkPlugin.make({ ...named, make: () => Effect.succeed({ timeoutMs, deliver: () => work }) })
export const launch = <P extends AnyPlugin>(plugin: P) =>
  Effect.runFork(Layer.launch(Blockwatcher.layer({ storage, plugins: [plugin] })))
export const declared: Parameters<typeof SinkPlugin.make<{ readonly url: string }>>[0] = annotated
needs(SinkPlugin.make(declared)).exactly<never>()
needs(untyped).exactly<never>()
needs(SinkPlugin.make({ ...named, make: untyped })).exactly<never>()
needs(SinkPlugin.make({ ...named, make: () => Effect.succeed({ timeoutMs, deliver: () => untyped }) })).exactly<never>()
needs(evmFunction({ signature: "function f() returns (bool)", run: () => untyped })).exactly<never>()
// @ts-expect-error A type argument cannot hide a service.
SinkPlugin.make<{ readonly url: string }>({ ...named, make: () => Effect.succeed({ timeoutMs, deliver: () => Shop }) })
