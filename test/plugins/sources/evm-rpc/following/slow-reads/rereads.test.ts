import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { TestClock } from "effect/testing"
import { Rereads } from "../../../../../../plugins/sources/evm-rpc/following/slow-reads/deferrals.ts"
import { recordOf } from "../../../../../../plugins/sources/evm-rpc/following/slow-reads/stored.ts"

const deferred = (interest: string, primary: number) =>
  recordOf({ interest, revision: null, cursor: { primary, secondary: 0 }, hash: "0x", size: 1 })

it.effect.each([
  { from: 1, reads: [6] },
  { from: 7, reads: [] },
])("a second read from $from that waits in vain covers the blocks before the oldest deferral", ({ from, reads }) =>
  Effect.gen(function* () {
    const interests = { version: 1, interests: [{ id: "m", selector: {} }] }
    const records = [deferred("m", 9), deferred("m", 7), deferred("other", 2)]
    const ends: Array<number> = []
    const fiber = yield* new Rereads()
      .afterDeferrals({ from, to: 10, interests, records }, ({ to }) => Stream.make(to))
      .pipe(
        Stream.runForEach((to) => Effect.sync(() => ends.push(to))),
        Effect.flip,
        Effect.forkChild,
      )
    yield* TestClock.adjust("1 minute")
    assert.include((yield* Fiber.join(fiber)).reason, 'monitor "m" still waits for its reads of block 7')
    assert.deepStrictEqual(ends, reads)
  }),
)
