import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch, Layer, Scope } from "effect"
import { TestClock } from "effect/testing"
import { Blockwatcher, layerPostgres, layerSqlite } from "../../../../core/index.ts"
import { open } from "../../../../core/storage/sqlite/open.ts"
import { Gate } from "../../../support/gate.ts"
import { recorder } from "../../../support/host-sinks.ts"
import { postgres } from "../../../support/postgres.ts"
import { databaseFile } from "../../../support/runtime.ts"
import { definitions, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitUntil } from "../../../support/wait.ts"

const DRAIN_MS = 6_000

const onPostgres = (fail: "stop" | "freeze", recover: "resume" | "thaw") =>
  Effect.map(postgres, (server) => ({
    storage: layerPostgres({ url: server.url("postgres") }),
    fail: Effect.promise(() => server[fail]()),
    recover: Effect.promise(async () => {
      await server[recover]()
      await server.execute("postgres", "update pipelines set lease_until = 0")
    }),
  }))

const lockedSqlite = Effect.gen(function* () {
  const path = yield* databaseFile
  const { native } = yield* open(path)
  return {
    storage: layerSqlite({ path }),
    fail: Effect.sync(() => void native.exec("begin immediate")),
    recover: Effect.sync(() => void native.exec("rollback")),
  }
})

describe("a stop ends within the drain timeout, closes the database and loses nothing while", () => {
  for (const [name, state, outage] of [
    ["PostgreSQL", "down", onPostgres("stop", "resume")],
    ["PostgreSQL", "silent", onPostgres("freeze", "thaw")],
    ["SQLite", "locked", lockedSqlite],
  ] as const) {
    it.effect(
      `${name} is ${state}`,
      () =>
        Effect.gen(function* () {
          const { storage, fail, recover } = yield* outage
          const feed = new ScriptedFeed()
          feed.append([transfer(1)])
          const plugins = [scriptedSource(feed)]
          const delivering = new Gate("closed")
          const closed = yield* Latch.make()
          const scope = yield* Scope.make()
          const runtime = Blockwatcher.layer({
            storage: Layer.provide(storage, Layer.effectDiscard(Effect.addFinalizer(() => closed.open))),
            plugins,
            resources: definitions([{ id: "mine", deliver: () => delivering.pass }]),
            settings: { drainTimeoutMs: DRAIN_MS },
          })
          yield* Layer.buildWithScope(runtime, scope)
          yield* TestClock.withLive(delivering.reached)
          yield* fail
          yield* delivering.open

          const stopping = yield* Effect.forkChild(Scope.close(scope, Exit.void), { startImmediately: true })
          yield* TestClock.adjust(DRAIN_MS)
          yield* Fiber.join(stopping)
          yield* closed.await

          yield* recover
          const { sink, values } = recorder("mine")
          yield* waitUntil("the match is sent again", () => values.length > 0).pipe(
            Effect.provide(Blockwatcher.layer({ storage, plugins, resources: definitions([sink]) })),
            TestClock.withLive,
          )
          assert.deepEqual(values, [1])
        }),
      { tags: [name] },
    )
  }
})
