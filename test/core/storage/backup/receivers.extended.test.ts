import { assert, it } from "@effect/vitest"
import { Clock, Effect, Layer, Schema } from "effect"
import { Blockwatcher, SinkPlugin } from "../../../../core/index.ts"
import { endOf } from "../../../../core/model/cursor.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { generationAt } from "../../../../core/storage/generation.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { resourcesOf, type Runtime } from "../../../support/runtime.ts"
import { waitFor } from "../../../support/wait.ts"
import { makeWorld as makeBoard } from "../../flow/delivery/hooks/world.ts"
import { backUp, newPath, onNewPostgres, onSqlite, DATABASES, sql } from "./databases.ts"
import { logs, makeWorld } from "./world.ts"

it.live.each(DATABASES)(
  "a retraction in a restored backlog does not undo the later life that the receiver already has (%s)",
  (name) =>
    Effect.gen(function* () {
      const { chain, run, catchUp, faults, sinks } = yield* makeWorld
      const database = name === "SQLite" ? onSqlite(yield* newPath) : yield* onNewPostgres
      const sendBacklog = Effect.fnUntraced(function* (runtime: Runtime) {
        yield* resourcesOf(runtime).resumeSink("plain")
        // Its match arrives after the backlog.
        chain.mine(1, logs)
        yield* waitFor(
          "the receiver holds the canonical chain",
          Effect.sync(() => faults("plain")),
          ({ length }) => length === 0,
        )
      })
      // Every start puts the world's definitions again.
      Object.assign(sinks[1], { buffer: "DURABLE" })
      const file = yield* run(database, (runtime) =>
        Effect.gen(function* () {
          yield* sendBacklog(runtime)
          yield* resourcesOf(runtime).pauseSink("plain")
          const first = chain.reorg(1, { length: 2, logs })
          yield* catchUp(runtime)
          chain.restore(first)
          chain.mine(3, logs)
          yield* catchUp(runtime)
          return yield* Effect.tap(backUp(database), sendBacklog(runtime))
        }),
      )
      yield* restore(database, file, "new-generation")
      yield* run(database, sendBacklog)
    }),
)

it.live(
  "millions of deliveries after a restore, a retraction's id is below the next life, and survives a restore",
  () =>
    Effect.gen(function* () {
      const path = yield* newPath
      const database = onSqlite(path)
      const world = yield* makeBoard({ database, sink: { buffer: "DURABLE" } })
      const sendBacklog = Effect.suspend(() => Effect.andThen(world.resources().resumeSink("board"), world.settled))
      yield* world.mine()
      yield* world.mine(1)
      yield* world.stop
      yield* restore(database, yield* backUp(database), "new-generation")
      sql(path, "UPDATE counters SET value = value + 5000000 WHERE name = 'delivery'")
      yield* world.start()
      const { generation } = world.running().storage
      yield* world.resources().pauseSink("board")
      yield* world.resources().rewindNetwork("test", endOf(1))
      yield* world.untilUndelivered(2)
      const file = yield* backUp(database)
      yield* sendBacklog
      yield* world.stop
      // Row numbers must not have overtaken the clock.
      yield* waitFor("the next generation", Clock.currentTimeMillis, (now) => generationAt(now) > generation + 1)
      yield* restore(database, file, "new-generation")
      yield* world.start()
      yield* sendBacklog
      const [id, ...later] = world.board.posts.map((post) => post.id)
      const backlog = [`${id}-${generation}-r`, `${id}-${generation + 1}`]
      assert.deepStrictEqual(later, [...backlog, ...backlog])
    }),
)

it.live("a sink that is a class instance gets resets", () =>
  Effect.gen(function* () {
    class CountingSink {
      readonly timeoutMs = 1
      resets = 0
      deliver() {
        return Effect.void
      }
      reset() {
        return Effect.sync(() => void this.resets++)
      }
    }
    const sink = new CountingSink()
    const { chain, network, monitor } = yield* makeWorld
    const database = onSqlite(yield* newPath)
    const plugin = SinkPlugin.make({ name: "class", config: Schema.Struct({}), make: () => Effect.succeed(sink) })
    const resources = {
      networks: [network],
      monitors: [{ ...monitor, sinks: ["class"] }],
      sinks: [{ id: "class", module: "class", config: {}, resets: true }],
    }
    const catchUp = Layer.build(
      Blockwatcher.layer({ storage: database.storage, plugins: [evmRpc, plugin], resources }),
    ).pipe(
      Effect.flatMap((runtime) => waitForCheckpoint(runtime, "net", chain.head.number)),
      Effect.scoped,
    )
    yield* catchUp
    yield* restore(database, yield* backUp(database), "new-generation")
    chain.mine(1, logs)
    yield* catchUp
    assert.strictEqual(sink.resets, 1)
  }),
)
