import { assert, describe, it } from "@effect/vitest"
import { Effect, Exit, Fiber, Latch, Redacted, Scope } from "effect"
import { GetReport } from "../../../../core/runtime/cluster/messages.ts"
import { makeTransport } from "../../../../core/runtime/cluster/transport.ts"
import { freePort } from "../../../support/free-port.ts"
import { makeWire } from "./wire.ts"

const SECRET = "the shared secret"

const start = Effect.fnUntraced(function* (secret: string) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const traffic: Array<Buffer> = []
  const port = yield* Effect.promise(freePort)
  const wire = yield* makeWire(
    () => port,
    (chunk) => traffic.push(chunk),
  )
  const address = `127.0.0.1:${wire.port}`
  const transport = yield* Scope.provide(
    makeTransport(address, { host: "127.0.0.1", port }, () => Redacted.make(secret)),
    scope,
  )
  yield* transport.handle("echo", Effect.succeed)
  return { ...transport, address, wire, traffic, stop: Scope.close(scope, Exit.void) }
})

// The test clock stands still, so no timeout can fire.
describe("a request between servers", () => {
  it.effect("is encrypted, and is carried out only for a server with the same secret", () =>
    Effect.gen(function* () {
      const [a, b, stranger] = yield* Effect.all([start(SECRET), start(SECRET), start("another secret")])
      const body = { text: "plain téxt\n".repeat(20_000) }
      assert.deepStrictEqual(yield* a.request(b.address, "echo", body), body)
      assert.notMatch(Buffer.concat(b.traffic).toString(), /plain t|shared secret/)
      const refused = yield* Effect.flip(stranger.request(b.address, "echo", 1))
      assert.isFalse(refused.sent)
      assert.include(refused.message, "it has another secret")
    }),
  )

  it.effect("tolerates another release: unknown fields are ignored, and an unknown topic counts as not sent", () =>
    Effect.gen(function* () {
      const [a, b] = yield* Effect.all([start(SECRET), start(SECRET)])
      const report = { holder: "b", since: 1, draining: false, present: true, reaches: [], networks: [] }
      yield* b.handle(GetReport.topic, () => Effect.succeed({ ...report, zone: "east" }))
      assert.deepStrictEqual(yield* a.ask(b.address, GetReport, {}), report)
      assert.isFalse((yield* Effect.flip(a.request(b.address, "newer", 1))).sent)
    }),
  )

  it.effect("ends its handler when it is interrupted or cut off, and says that it may have been carried out", () =>
    Effect.gen(function* () {
      const [a, b] = yield* Effect.all([start(SECRET), start(SECRET)])
      const begin = Effect.gen(function* () {
        const [begun, ended] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
        yield* b.handle("wait", () => Effect.ensuring(Effect.andThen(begun.open, Effect.never), ended.open))
        const fiber = yield* Effect.forkScoped(Effect.flip(a.request(b.address, "wait", null)))
        yield* begun.await
        return { fiber, ended: ended.await }
      })
      const interrupted = yield* begin
      yield* Effect.andThen(Fiber.interrupt(interrupted.fiber), interrupted.ended)

      const cut = yield* begin
      b.wire.set("reset")
      assert.isTrue((yield* Fiber.join(cut.fiber)).sent)
      yield* cut.ended
      assert.isFalse((yield* Effect.flip(a.request(b.address, "echo", 1))).sent)

      b.wire.set("open")
      const stopped = yield* begin
      yield* b.stop
      assert.isTrue((yield* Fiber.join(stopped.fiber)).sent)
    }),
  )
})
