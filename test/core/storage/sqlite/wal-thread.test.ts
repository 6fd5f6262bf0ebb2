import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { once } from "node:events"
import { existsSync, statSync } from "node:fs"
import type { Worker } from "node:worker_threads"
import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { Storage } from "../../../../core/storage/storage.ts"
import { waitUntil } from "../../../support/wait.ts"
import { at, batch, lease, match } from "../builders.ts"
import { databaseFiles } from "./files.ts"

const file = databaseFiles()

const MB = 2 ** 20

/** Writes 2.5 MB, which is too little for SQLite to copy its log by itself. Returns how many threads that started. */
const write = Effect.fnUntraced(function* (secondsApart: number) {
  const storage = yield* Storage
  const owner = yield* storage.claim("net", lease())
  yield* storage.begin(owner, at(0))
  let threads = 0
  const count = () => threads++
  process.on("worker", count)
  for (let n = 1; n <= 5; n++) {
    yield* storage.commitBatch(owner, batch([{ ...match(at(n)), payload: "a".repeat(MB / 2) }]))
    yield* TestClock.adjust(secondsApart * 1000)
  }
  // Node announces a thread in the next tick.
  yield* Effect.promise(() => new Promise(setImmediate))
  process.off("worker", count)
  return threads
})

describe("the write-ahead log", () => {
  it.effect("of a busy database is copied by a thread, which leaves no log at the end", () =>
    Effect.gen(function* () {
      const path = file("busy.db")
      yield* Effect.gen(function* () {
        assert.strictEqual(yield* write(0), 1)
        yield* TestClock.withLive(waitUntil("the log is copied", () => statSync(path).size > 2 * MB))
      }).pipe(Effect.provide(layerSqlite({ path })))
      assert.isFalse(existsSync(`${path}-wal`))
    }),
  )

  it.effect("thread is never terminated, which aborts the process while the thread loads the driver", () =>
    Effect.gen(function* () {
      const started = new Promise<Worker>((resolve) => process.once("worker", resolve))
      const exit = started.then((worker) => new Promise((resolve) => worker.once("exit", resolve)))
      const online = started.then((worker) => once(worker, "online"))
      const untilOnline = Effect.andThen(
        write(0),
        Effect.promise(() => online),
      )
      yield* Effect.provide(untilOnline, layerSqlite({ path: file("short-lived.db") }))
      assert.strictEqual(yield* Effect.promise(() => exit), 0)
    }),
  )

  it.effect("of a quiet database costs no thread", () =>
    Effect.gen(function* () {
      assert.strictEqual(yield* write(1), 0)
    }).pipe(Effect.provide(layerSqlite({ path: file("quiet.db") }))),
  )
})
