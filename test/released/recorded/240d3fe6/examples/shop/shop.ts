/* A program whose source and sink use its own service, and whose storage comes from its Config. */
import { NodeRuntime } from "@effect/platform-node"
import { Clock, Config, Context, Effect, Layer, Schema } from "effect"
import { Blockwatcher, defineNetwork, defineSink, layerSqlite } from "blockwatcher"
import { endOf, SinkPlugin, SourcePlugin } from "blockwatcher/plugin"

export class Shop extends Context.Service<
  Shop,
  {
    /** Waits for the next order. */
    readonly nextOrder: Effect.Effect<{ readonly total: number }>
    readonly review: (message: string) => Effect.Effect<void>
  }
>()("Shop") {}

export const orders = SourcePlugin.make({
  name: "orders",
  config: Schema.Struct({}),
  selector: Schema.Struct({}),
  // The shop keeps no history, so orders that arrive while the program is down are missed.
  resumable: false,
  describe: () => ({ fields: { kind: "record", fields: { total: { kind: "number" } } }, identity: ["total"] }),
  make: () =>
    Effect.succeed({
      start: Effect.succeed(endOf(0)),
      run: Effect.fnUntraced(function* (run) {
        const shop = yield* Shop
        for (let primary = run.resume.cursor.primary + 1; ; primary++) {
          const order = yield* shop.nextOrder
          const { interests, version } = yield* run.interests
          const event = {
            cursor: { primary, secondary: 0 },
            index: 0,
            interests: interests.map(({ id }) => id),
            time: yield* Clock.currentTimeMillis,
            fields: () => order,
          }
          yield* run.emit({ events: [event], upTo: endOf(primary), resume: [], interests: version })
        }
      }),
    }),
})

export const review = SinkPlugin.make({
  name: "review",
  config: Schema.Struct({}),
  make: () =>
    Effect.succeed({ timeoutMs: 10_000, deliver: (_event, { body }) => Shop.use((shop) => shop.review(body)) }),
})

const databasePath = Config.String("SHOP_DATABASE").pipe(Config.withDefault("data/shop.db"))

/** This layer requires `Shop`. Its plugins need that service, so they must be listed in `plugins`. */
export const runtime = Blockwatcher.layer({
  storage: Layer.unwrap(Effect.map(databasePath, (path) => layerSqlite({ path }))),
  plugins: [orders, review],
  resources: {
    networks: [defineNetwork({ id: "shop", module: orders, config: {} })],
    monitors: [{ id: "large-orders", network: "shop", selector: {}, predicate: "total > 100", sinks: ["staff"] }],
    sinks: [defineSink({ id: "staff", module: review, config: {} })],
  },
})

const demoShop = Layer.succeed(Shop, {
  nextOrder: Effect.delay(Effect.succeed({ total: 250 }), "1 second"),
  review: (message) => Effect.log(message),
})

if (import.meta.main) NodeRuntime.runMain(Layer.launch(Layer.provide(runtime, demoShop)))
