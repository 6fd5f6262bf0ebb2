import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { withSinkMetrics } from "../../../core/definitions/sink-metrics.ts"
import { endOf } from "../../../core/model/cursor.ts"
import { restore } from "../../../core/storage/backup/restore.ts"
import { waitFor } from "../../support/process.ts"
import { resourcesOf, type Runtime } from "../../support/runtime.ts"
import { backUp, newPath, onNewPostgres, onSqlite, SOAK_DATABASES } from "./databases.ts"
import { logs, makeWorld } from "./world.ts"

it.live.each(SOAK_DATABASES)(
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

it.effect("a sink that is a class instance gets resets", () =>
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
    const wrapped = yield* withSinkMetrics(sink, { id: "class", module: "class" })
    yield* wrapped.reset!(
      { type: "reset", network: "net", after: endOf(1) },
      { id: "", body: "", nonce: null, attempt: 1 },
    )
    assert.strictEqual(sink.resets, 1)
  }),
)
