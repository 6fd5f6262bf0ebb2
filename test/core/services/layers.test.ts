import { once } from "node:events"
import { request } from "node:http"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Exit, Fiber, Layer, Scope, Stream } from "effect"
import { Blockwatcher, Feed, layerSqlite, Resources, Storage } from "../../../core/index.ts"
import { GraphqlServer } from "../../../server/index.ts"
import { databaseFile } from "../../support/runtime.ts"
import { allTransfers, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { waitUntil } from "../../support/wait.ts"

const runtimeAt = (path: string, chain = new ScriptedFeed()) =>
  Blockwatcher.layer({
    storage: layerSqlite({ path }),
    plugins: [scriptedSource(chain)],
    resources: { networks: [{ id: "test", module: "scripted", config: {} }], monitors: [allTransfers([])] },
  })

/** Builds two services of a program, each of which is given its own dependency, and returns what each of them got. */
const givenToTwo = Effect.fnUntraced(function* <I, S, E>(
  key: Context.Key<I, S>,
  first: Layer.Layer<NoInfer<I>, E>,
  second: Layer.Layer<NoInfer<I>, E>,
) {
  const [First, Second] = [Context.Service<"first", S>("first"), Context.Service<"second", S>("second")]
  const services = yield* Layer.build(
    Layer.merge(
      Layer.provide(Layer.effect(First, Effect.service(key)), first),
      Layer.provide(Layer.effect(Second, Effect.service(key)), second),
    ),
  )
  return [Context.get(services, First), Context.get(services, Second)] as const
})

describe("a layer that is provided to two services", () => {
  it.live("starts one runtime, whose networks both can pause", () =>
    Effect.gen(function* () {
      const runtime = runtimeAt(yield* databaseFile)
      const [first, second] = yield* givenToTwo(Resources, runtime, runtime)
      assert.isTrue(first === second)
      yield* first.pauseNetwork("test")
      yield* second.resumeNetwork("test")
      yield* second.pauseNetwork("test")
    }),
  )

  it.live("opens one database, and starts one server", () =>
    Effect.gen(function* () {
      const storage = layerSqlite({ path: ":memory:" })
      assert.strictEqual(new Set(yield* givenToTwo(Storage, storage, storage)).size, 1)
      const server = GraphqlServer.layer({ port: 0, token: null })
      const runtime = runtimeAt(":memory:")
      const [first, second] = yield* givenToTwo(
        GraphqlServer,
        Layer.provide(server, runtime),
        Layer.provide(server, runtime),
      )
      assert.strictEqual(first.url, second.url)
    }),
  )
})

describe("Blockwatcher.layer", () => {
  it.live("shares nothing between two calls, even with the same options", () =>
    Effect.gen(function* () {
      const options = { storage: layerSqlite({ path: ":memory:" }) }
      const [first, second] = yield* givenToTwo(Resources, Blockwatcher.layer(options), Blockwatcher.layer(options))
      yield* first.putList({ id: "customers", values: [] })
      assert.deepStrictEqual([(yield* first.lists).length, (yield* second.lists).length], [1, 0])
    }),
  )

  it.live("is shared with a part of the program that provides it again, and outlives that part", () =>
    Effect.gen(function* () {
      const runtime = runtimeAt(":memory:")
      yield* Effect.gen(function* () {
        yield* Effect.provide(
          Resources.use(({ putList }) => putList({ id: "customers", values: [] })),
          runtime,
        )
        assert.lengthOf(yield* Resources.use(({ lists }) => lists), 1)
      }).pipe(Effect.provide(runtime))
    }),
  )

  it.live("starts a new runtime once the previous one has stopped", () =>
    Effect.gen(function* () {
      const runtime = runtimeAt(":memory:")
      const addList = (id: string) =>
        Resources.use(({ putList, lists }) => Effect.andThen(putList({ id, values: [] }), lists))
      for (const id of ["a", "b"]) assert.lengthOf(yield* Effect.provide(addList(id), runtime), 1)
    }),
  )
})

describe("without further options,", () => {
  it.live("the feed follows matches and retractions from now on", () => {
    const chain = new ScriptedFeed()
    return Effect.gen(function* () {
      const feed = yield* Feed.typed
      const earlier = yield* feed.open({})
      chain.append([transfer(1)])
      yield* Stream.runHead(earlier)

      const items = yield* feed.open({ monitor: "all" })
      const next = yield* feed.open({ monitor: "all", after: undefined })
      chain.append([transfer(2)])
      yield* Stream.runHead(next)
      chain.fork(1, "b", [], [])
      const seen = yield* Stream.runCollect(Stream.take(items, 2))
      assert.deepStrictEqual(
        seen.map((item) => (item._tag === "MatchEmitted" ? item.match.event["args"] : item._tag)),
        [{ value: "2" }, "MatchRetracted"],
      )
    }).pipe(Effect.provide(runtimeAt(":memory:", chain)))
  })

  it.live("the server listens on loopback only, and lets a request finish when it closes", () =>
    Effect.gen(function* () {
      const body = JSON.stringify({ query: "{ __typename }" })
      const answer = Promise.withResolvers<number | undefined>()
      const layer = Layer.provide(GraphqlServer.layer({ port: 0, token: null }), runtimeAt(":memory:"))
      const scope = yield* Scope.fork(yield* Scope.Scope)
      const { url, address } = Context.get(yield* Layer.buildWithScope(layer, scope), GraphqlServer)
      assert.strictEqual(address.host, "127.0.0.1")

      const headers = { "content-type": "application/json", expect: "100-continue" }
      const posting = request(url, { method: "POST", headers }, (response) =>
        answer.resolve(response.resume().statusCode),
      )
      posting.on("error", answer.reject).flushHeaders()
      yield* Effect.promise(() => once(posting, "continue"))
      const closing = yield* Effect.forkChild(Scope.close(scope, Exit.void))
      const isClosed = Effect.promise(() =>
        fetch(url).then(
          () => false,
          () => true,
        ),
      )
      yield* waitUntil("the server takes no more requests", isClosed)
      posting.end(body)
      assert.strictEqual(yield* Effect.promise(() => answer.promise), 200)
      yield* Fiber.join(closing)
    }),
  )
})
