/*
 * The ways in which a program of 0.11.0 could hold plugins in variables, arrays and types. It compiles and runs on that
 * release, so do not edit it to make it pass. It imports no other file, because it is also compiled against the package.
 *
 * It prints one tick of each of its three sources through each of its two sinks, and exits.
 */
import { Effect, Layer, Schema, Stream } from "effect"
import { type AnyPlugin, Blockwatcher, layerSqlite, type RuntimeOptions } from "blockwatcher"
import { endOf, type InterestSet, type SourceBatch, SinkPlugin, SourcePlugin } from "blockwatcher/plugin"
import { EventsPlugin } from "blockwatcher/plugin/events"
import bitcoinRpc from "blockwatcher/plugins/bitcoin-rpc"
import evmRpc from "blockwatcher/plugins/evm-rpc"
import httpJson from "blockwatcher/plugins/http-json"
import kafka from "blockwatcher/plugins/kafka"
import log from "blockwatcher/plugins/log"
import slack from "blockwatcher/plugins/slack"
import webhook from "blockwatcher/plugins/webhook"

const clock = EventsPlugin.make({
  name: "clock",
  event: Schema.Struct({ tick: Schema.Int }),
  make: async () => ({
    after: async (last) => (last < 1 ? [{ position: 1, time: new Date(), events: [{ tick: 1 }] }] : []),
  }),
})

// Explicit type arguments, with a Schema that converts its input.

interface CounterConfig {
  readonly tick: number
}

interface CounterSelector {
  readonly label?: string
}

const batchOf = (tick: number, { version, interests }: InterestSet<CounterSelector>): SourceBatch => ({
  events: [
    {
      cursor: { primary: 1, secondary: 0 },
      index: 0,
      interests: interests.map(({ id }) => id),
      time: Date.now(),
      fields: () => ({ tick }),
    },
  ],
  upTo: endOf(1),
  resume: [],
  interests: version,
})

const counter: SourcePlugin<CounterConfig, CounterSelector> = SourcePlugin.make<CounterConfig, CounterSelector>({
  name: "counter",
  config: Schema.Struct({ tick: Schema.NumberFromString }),
  selector: Schema.Struct({ label: Schema.optionalKey(Schema.String) }),
  describe: () => ({ fields: { kind: "record", fields: { tick: { kind: "number" } } }, identity: ["tick"] }),
  make: ({ tick }) =>
    Effect.succeed({
      start: Effect.succeed(endOf(0)),
      run: Effect.fnUntraced(function* ({ resume, interests, emit }) {
        if (resume.cursor.primary < 1) yield* emit(batchOf(tick, yield* interests))
        return yield* Effect.never
      }),
      scan: ({ interests }) => Stream.make(batchOf(tick, interests)),
    }),
})

interface PrinterConfig {
  readonly prefix: string
}

const allPrinted = Promise.withResolvers<void>()
const printed = new Set<string>()

const printer = SinkPlugin.make<PrinterConfig>({
  name: "printer",
  config: Schema.Struct({ prefix: Schema.String }),
  make: async ({ prefix }) => ({
    timeoutMs: 10_000,
    deliver: async (event) => {
      if (event.type !== "match") return
      const line = `${prefix} ${event.monitor} ${event.event["tick"]}`
      console.log(line)
      printed.add(line)
      if (printed.size === 6) allPrinted.resolve()
    },
  }),
})

// Plugins that are written by hand, copied or wrapped.

const handWritten: SinkPlugin<PrinterConfig, never> = {
  kind: "sink",
  name: "hand-written",
  config: Schema.Struct({ prefix: Schema.String }),
  sensitive: [],
  make: (config) => printer.make(config),
}

const renamed = <Config, Selector, R>(
  plugin: SourcePlugin<Config, Selector, R>,
  name: string,
): SourcePlugin<Config, Selector, R> => ({ ...plugin, name })

// Arrays and variables whose type is inferred from their first plugin.

const sources = [evmRpc]
sources.push(clock)

const ownSources = [counter]
ownSources.push(renamed(counter, "second-counter"))

const sinks = [printer]
sinks.push(handWritten)

let chosenSource = bitcoinRpc
chosenSource = clock

const untypedSink: SinkPlugin = log
const builtInSinks = [webhook]
builtInSinks.push(untypedSink)

export const sourcesByName = new Map([[chosenSource.name, evmRpc]]).set("clock", clock)
export const likeEvmRpc: typeof evmRpc = clock

// Annotations.

export const annotatedSources: Array<SourcePlugin> = [evmRpc, bitcoinRpc, httpJson, clock, counter]
export const annotatedSinks: Array<SinkPlugin> = [webhook, slack, kafka, log, printer]
export const withEveryArgument: SourcePlugin<CounterConfig, CounterSelector, never> = counter

type ConfigOf<Plugin> = Plugin extends SourcePlugin<infer Config, infer _Selector> ? Config : never
export const decodedConfig: ConfigOf<typeof counter> = { tick: 2 }
export const madeFromConfig: Parameters<typeof printer.make>[0] = { prefix: "a" }

// Definitions name their plugin by a string, and take any config.

const plugins: Array<AnyPlugin> = [...sources, ...ownSources]
plugins.push(...sinks, ...builtInSinks)

const networks: Array<{ id: string; module: string; config: Record<string, unknown> }> = [
  { id: "clock", module: clock.name, config: { start: "earliest" } },
  { id: "counter", module: "counter", config: { tick: "2" } },
  { id: "second-counter", module: "second-counter", config: { tick: "3" } },
]

const storage = layerSqlite({ path: ":memory:" })
const resources = {
  networks,
  sinks: sinks.map(({ name }) => ({ id: name, module: name, config: { prefix: name } })),
  monitors: networks.map(({ id }) => ({ id, network: id, selector: {}, sinks: ["printer", "hand-written"] })),
}

const options: RuntimeOptions<unknown> = { storage, plugins, resources }
export const launched: Effect.Effect<never, unknown> = Layer.launch(Blockwatcher.layer(options))
export const withInferredArray = Layer.launch(Blockwatcher.layer({ storage, plugins: sources }))

const runtime = await Blockwatcher.start({ storage, plugins, resources })
await allPrinted.promise
await runtime.stop()
