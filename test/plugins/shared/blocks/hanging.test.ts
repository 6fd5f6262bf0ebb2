import { assert, it } from "@effect/vitest"
import { Deferred, Effect, Fiber, Schema } from "effect"
import { checkedReads, type WrittenReads } from "../../../../plugins/shared/blocks/written/reads.ts"
import { type RpcClient, RpcFailure } from "../../../../plugins/shared/json-rpc/index.ts"
import { tickUntil } from "../../../support/test-clock.ts"

/** A node that is so busy that each call takes a minute. */
const client = {
  call: () => Effect.delay(Effect.succeed(7), "1 minute"),
  failure: (kind: RpcFailure["kind"], reason: string) => new RpcFailure({ kind, reason }),
} as unknown as RpcClient

/** Runs a plugin's `latest` until it ends. */
const outcomeOf = Effect.fnUntraced(function* (latest: WrittenReads["latest"]) {
  const reads = checkedReads({ latest } as WrittenReads, Schema.Unknown)
  const fiber = yield* reads.latest(client).pipe(
    Effect.catch(({ reason }) => Effect.succeed(reason)),
    Effect.forkChild,
  )
  yield* tickUntil("the read ends", () => fiber.pollUnsafe() !== undefined)
  return yield* Fiber.join(fiber)
})

const TIMED_OUT = "the plugin's latest: no answer within 30 s"

it.effect("a function that hangs outside `call` fails, also after a call", () =>
  Effect.gen(function* () {
    const never = new Promise<number>(() => {})
    assert.strictEqual(yield* outcomeOf(() => never), TIMED_OUT)
    assert.strictEqual(yield* outcomeOf((call) => call("getHeight").then(() => never)), TIMED_OUT)
  }),
)

it.effect("a finalizer that hangs does not hold back the failure", () =>
  Effect.gen(function* () {
    const testEnded = yield* Deferred.make<void>()
    const outcome = outcomeOf(() => Effect.ensuring(Effect.never, Deferred.await(testEnded)))
    assert.strictEqual(yield* Effect.ensuring(outcome, Deferred.succeed(testEnded, undefined)), TIMED_OUT)
  }),
)

it.effect("the time that a function waits for its calls does not count", () =>
  Effect.gen(function* () {
    assert.strictEqual(yield* outcomeOf(async (call) => (await call("first")) + (await call("second"))), 14)
  }),
)
