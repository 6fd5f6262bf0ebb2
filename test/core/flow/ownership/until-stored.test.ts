import { assert, describe, it } from "@effect/vitest"
import { Effect, Fiber, Layer, Logger } from "effect"
import { TestClock } from "effect/testing"
import { NetworkStatus } from "../../../../core/flow/ownership/status.ts"
import { retryingStorage, untilStored } from "../../../../core/flow/ownership/until-stored.ts"
import { StorageError } from "../../../../core/storage/error.ts"
import { Storage } from "../../../../core/storage/storage.ts"

const away = (retryable: boolean) => new StorageError({ operation: "settle", reason: "away", retryable })

describe("a write that the database does not take", () => {
  it.effect("is tried again without end, at most about a second apart, and told once", () => {
    const lines: Array<string> = []
    const logger = Logger.make(({ message }) => void lines.push(String(message)))
    return Effect.gen(function* () {
      const status = new NetworkStatus()
      let tries = 0
      let isAway = true
      const write = Effect.suspend(() => {
        tries++
        return isAway ? Effect.fail(away(true)) : Effect.succeed("written")
      })
      const fiber = yield* Effect.forkChild(untilStored(status)(write), { startImmediately: true })
      assert.strictEqual(tries, 1)
      yield* TestClock.adjust(24)
      assert.isAtLeast(tries, 2)
      yield* TestClock.adjust("1 minute")
      assert.isAbove(tries, 50)
      assert.deepStrictEqual(status.conditions(0), [{ code: "storage_error", detail: "storage: settle: away" }])
      isAway = false
      yield* TestClock.adjust("1200 millis")
      assert.strictEqual(yield* Fiber.join(fiber), "written")
      assert.isEmpty(status.conditions(0))
      assert.deepStrictEqual(lines, [
        "storage: settle: away; the network waits and retries",
        "the database accepts writes again",
      ])
    }).pipe(Effect.provide(Logger.layer([logger])))
  })

  it.effect("fails at once where no repetition can mend it", () =>
    Effect.gen(function* () {
      const error = yield* Effect.flip(untilStored(new NetworkStatus())(Effect.fail(away(false))))
      assert.strictEqual(error.message, "storage: settle: away")
    }),
  )
})

describe("the storage of an owned network", () => {
  it.effect("retries every operation, also those of the outbox", () =>
    Effect.gen(function* () {
      let isAway = true
      const answer = <A>(value: A) => Effect.suspend(() => (isAway ? Effect.fail(away(true)) : Effect.succeed(value)))
      const plain = Layer.mock(Storage, {
        database: "sqlite",
        databaseId: 1,
        generation: 7,
        sinksWithBacklog: (network) => answer([network]),
        outbox: {
          sink: "actions",
          actions: new Map(),
          addFormer: () => {},
          deliverBacklog: (_, limit) => answer(limit),
          replayed: () => answer(true),
        },
      })
      const storage = retryingStorage(yield* Effect.provide(Storage, plain), new NetworkStatus())
      const calls = [
        storage.sinksWithBacklog("main"),
        storage.outbox!.deliverBacklog({ network: "main", epoch: 1 }, 3, { mustWait: () => false }),
      ] as const
      const fiber = yield* Effect.forkChild(Effect.all(calls, { concurrency: 2 }))
      yield* TestClock.adjust("1 minute")
      isAway = false
      yield* TestClock.adjust("1200 millis")
      assert.deepStrictEqual(yield* Fiber.join(fiber), [["main"], 3])
      assert.deepStrictEqual([storage.generation, storage.outbox!.sink], [7, "actions"])
    }),
  )
})
