import { assert, it } from "@effect/vitest"
import { Deferred, Effect } from "effect"
import { networkNow } from "../../../support/runtime.ts"
import { tickUntil } from "../../../support/test-clock.ts"
import { MemoryStream, pageAt, setUp } from "./harness.ts"

type Hang = (ended: Effect.Effect<void>) => Promise<never> | Effect.Effect<never, string>

const HANGS: ReadonlyArray<readonly [string, "after" | "latest", Hang, RegExp]> = [
  ["a promise that never settles", "after", () => new Promise(() => {}), /after: no answer within 30 s/],
  ["an Effect that never ends", "latest", () => Effect.never, /latest: no answer within 30 s/],
  ["a finalizer that hangs", "after", (ended) => Effect.ensuring(Effect.never, ended), /after: no answer within 30 s/],
  ["a client's own timeout", "after", () => Effect.delay(Effect.fail("timed out"), "20 seconds"), /after: timed out/],
]

it.effect.each(HANGS)("%s in `%s` is reported at the first call, and the network recovers", ([, hook, hang, message]) =>
  Effect.gen(function* () {
    const stream = new MemoryStream(pageAt(1, 1))
    const testEnded = yield* Deferred.make<void>()
    let isSilent = true
    let silentCalls = 0
    let builds = 0
    const unlessSilent = <A>(name: string, answer: () => Promise<A>) => {
      if (!isSilent || name !== hook) return answer()
      silentCalls++
      return hang(Deferred.await(testEnded))
    }
    const make = async () => {
      builds++
      return {
        after: (position: number, limit: number) => unlessSilent("after", () => stream.after(position, limit)),
        latest: () => unlessSilent("latest", async () => 1),
      }
    }
    const { ledger, start } = yield* setUp()
    const { runtime } = yield* start(stream.plugin({ make }))
    yield* Effect.addFinalizer(() => Deferred.succeed(testEnded, undefined))

    const isReported = Effect.map(networkNow(runtime, "test"), ({ error }) => message.test(error ?? ""))
    yield* tickUntil("the error is shown", isReported)
    assert.isAtMost(silentCalls, 2, "only the retry of the first call has begun")

    const buildsBefore = builds
    isSilent = false
    yield* tickUntil("the reading arrives", () => ledger.told.length === 1)
    assert.strictEqual(builds, buildsBefore)
  }),
)
