import { assert, describe, expectTypeOf, it } from "@effect/vitest"
import { Context, Deferred, Effect, Layer, Schema } from "effect"
import {
  Action,
  Actions,
  Activity,
  Blockwatcher,
  DeadLetters,
  EventStore,
  EventType,
  Feed,
  layerSqlite,
  Resources,
  Seeds,
} from "../../../core/index.ts"
import { allTransfers, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"

const storage = layerSqlite({ path: ":memory:" })
const network = { id: "test", module: "scripted", config: {} }
const Signup = EventType.make({ name: "signup", version: 1, schema: Schema.Struct({}) })

const allServices = Effect.all([Blockwatcher, Resources, Seeds, Feed, DeadLetters, Activity, Actions, EventStore])

/** Makes a body for a sink or action, which changes a list and hands over the services that it got. */
const makeProbe = Effect.map(Deferred.make<ReadonlyArray<unknown>, unknown>(), (got) => ({
  use: () =>
    Resources.use((resources) => resources.changeList("seen", { add: ["a"] })).pipe(
      Effect.andThen(allServices),
      Deferred.into(got),
    ),
  assertSameServices: Effect.gen(function* () {
    assert.sameOrderedMembers([...(yield* Deferred.await(got))], [...(yield* allServices)])
  }),
}))

const lists = [{ id: "seen", values: [] }]

describe("the runtime's own services", () => {
  it.live.each(["at the start", "later"])("reach a function sink on a network that is put %s", (when) =>
    Effect.gen(function* () {
      const { use, assertSameServices } = yield* makeProbe
      const feed = new ScriptedFeed()
      feed.append([transfer(1)])
      const monitor = allTransfers(["mine"])
      const atStart = when === "later" ? {} : { networks: [network], monitors: [monitor] }
      const layer = Blockwatcher.layer({
        storage,
        plugins: [scriptedSource(feed)],
        resources: { ...atStart, lists, sinks: [{ id: "mine", deliver: use }] },
      })
      expectTypeOf<Layer.Services<typeof layer>>().toBeNever()
      const runtime = yield* Layer.build(layer)
      yield* Context.get(runtime, Resources).putNetwork(network)
      yield* Context.get(runtime, Resources).putMonitor(monitor)
      yield* Effect.provide(assertSameServices, runtime)
    }),
  )

  it.live("give way to those of another runtime that the program provides for its function sink", () =>
    Effect.gen(function* () {
      const { use, assertSameServices } = yield* makeProbe
      const feed = new ScriptedFeed()
      feed.append([transfer(1)])
      const other = yield* Layer.build(Blockwatcher.layer({ storage, resources: { lists } }))
      const resources = {
        networks: [network],
        monitors: [allTransfers(["mine"])],
        sinks: [{ id: "mine", deliver: use }],
      }
      const layer = Blockwatcher.layer({ storage, plugins: [scriptedSource(feed)], resources })
      yield* Layer.build(Layer.provide(layer, Layer.succeedContext(other)))
      yield* Effect.provide(assertSameServices, other)
    }),
  )

  it.live("reach an action, also with Blockwatcher.start", () =>
    Effect.gen(function* () {
      const { use, assertSameServices } = yield* makeProbe
      const actions = [Action.make({ name: "remember", on: Signup, run: use })]
      const layer = Blockwatcher.layer({ storage, actions })
      expectTypeOf<Layer.Services<typeof layer>>().toBeNever()
      yield* Effect.promise(async () => {
        const resources = { lists, sinks: [{ id: "mine", deliver: use }] }
        await using runtime = await Blockwatcher.start({ storage, actions, resources })
        await runtime.emit(Signup, {})
        await runtime.run(assertSameServices)
      })
    }),
  )
})
