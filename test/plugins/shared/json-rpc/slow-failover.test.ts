import { assert, it } from "@effect/vitest"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { makeNodes, OnSlowFailover, type RpcClient, RpcFailure } from "../../../../plugins/shared/json-rpc/index.ts"

it.effect("nodes that hang are reported after two timeouts, until another one answers", () =>
  Effect.gen(function* () {
    const nodes = yield* makeNodes(
      ["a", "b", "c", "good"].map((label) => ({ label }) as RpcClient),
      { id: 1, identify: () => Effect.succeed(1), mismatch: String, head: () => Effect.succeed(0) },
      (node) => node,
    )
    const reports: Array<string> = []
    const request = yield* nodes
      .use(({ client: { label } }) =>
        label === "good"
          ? Effect.void
          : Effect.delay(Effect.fail(new RpcFailure({ kind: "unreachable", reason: label })), "30 seconds"),
      )
      .pipe(
        Effect.provideService(OnSlowFailover, (reason) =>
          Effect.map(Clock.currentTimeMillis, (now) => void reports.push(`${now / 1000} s: ${reason}`)),
        ),
        Effect.forkScoped({ startImmediately: true }),
      )
    yield* TestClock.adjust("90 seconds")
    yield* Fiber.join(request)
    assert.deepStrictEqual(reports, ["60 s: a; b", "90 s: a; b; c", "90 s: null"])
  }),
)
