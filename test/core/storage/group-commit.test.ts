import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Scheduler } from "effect"
import { type GroupResult, makeGroupCommit } from "../../../core/storage/group-commit.ts"

const start = (commit: (writes: ReadonlyArray<number>) => GroupResult<string>) =>
  makeGroupCommit<number, string>({
    name: "the writer",
    commit: (queued) => Effect.sync(() => commit(queued.map(({ write }) => write))),
    closedError: () => "closed",
    defectError: () => "defect",
  })

describe("the group-commit queue", () => {
  it.effect("commits more writes than it can hold, in order", () =>
    Effect.gen(function* () {
      const committed: Array<number> = []
      let longest = 0
      const submit = yield* start((queued) => {
        longest = Math.max(longest, queued.length)
        const group = queued.slice(0, 100)
        committed.push(...group)
        return { exits: group.map(Exit.succeed) }
      })
      const writes = Array.from({ length: 5000 }, (_, i) => i)
      const results = yield* Effect.forEach(writes, (write) => submit(write), { concurrency: "unbounded" })
      assert.deepStrictEqual(results, writes)
      assert.deepStrictEqual(committed, writes)
      assert.strictEqual(longest, 1024)
    }),
  )

  it.effect("abandons a write wherever its caller is interrupted", () =>
    Effect.gen(function* () {
      const committed: Array<number> = []
      const submit = yield* makeGroupCommit<number, string>({
        name: "the writer",
        commit: (queued) => {
          committed.push(...queued.filter(({ abandoned }) => !abandoned).map(({ write }) => write))
          return Effect.succeed({ exits: queued.map(() => Exit.void) })
        },
        closedError: () => "closed",
        defectError: () => "defect",
      })
      // Each caller is preempted one operation later than the previous one.
      for (let operations = 3; operations < 20; operations++) {
        const caller = yield* Effect.suspend(() => submit(operations)).pipe(
          Effect.provideService(Scheduler.MaxOpsBeforeYield, operations),
          Effect.forkChild({ startImmediately: true }),
        )
        yield* Fiber.interrupt(caller)
      }
      yield* submit(0)
      assert.deepStrictEqual(committed, [0])
    }),
  )

  it.effect("fails only the write that causes a defect when it is retried alone", () =>
    Effect.gen(function* () {
      const submit = yield* start((queued) => {
        if (queued.length > 1) return { retryAlone: queued.length }
        if (queued[0] === 2) throw new Error("broken")
        return { exits: queued.map(Exit.succeed) }
      })
      const results = yield* Effect.forEach([1, 2, 3], (write) => submit(write).pipe(Effect.catch(Effect.succeed)), {
        concurrency: "unbounded",
      })
      assert.deepStrictEqual(results, [1, "defect", 3])
    }),
  )
})
