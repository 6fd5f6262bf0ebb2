import { assert, it } from "@effect/vitest"
import { Effect, Exit, Scope } from "effect"
import { TestClock } from "effect/testing"
import { openStorage, resourcesOf, runOver } from "../../support/runtime.ts"
import { pass } from "../services/fault-alerts/fault-alerting.ts"
import { A, B, C, destination, makePlugins, NETWORK, watchOf } from "./stored.ts"

const usualRoutes = (faults: boolean) => [
  { id: "all", match: {}, sinks: ["chat", "pager"], faults },
  { id: "night", match: { severity: "critical" }, sinks: ["phone"], faults },
]

const makeNotifier = Effect.fnUntraced(function* (routes: ReturnType<typeof usualRoutes>) {
  const { plugins, messages, down } = makePlugins()
  const storage = yield* openStorage(":memory:")
  const start = Effect.gen(function* () {
    const scope = yield* Scope.make()
    const resources = { networks: [NETWORK], sinks: ["chat", "pager", "phone"].map(destination), routes }
    const runtime = yield* runOver(storage, { plugins, resources }).pipe(Scope.provide(scope))
    const stop = Effect.gen(function* () {
      const closing = yield* Effect.forkChild(Scope.close(scope, Exit.void))
      while (closing.pollUnsafe() === undefined) yield* pass(1)
    })
    yield* Effect.addFinalizer(() => stop)
    return { ...resourcesOf(runtime), stop }
  })
  const after = (seconds: number) =>
    Effect.map(pass(seconds), () =>
      messages
        .splice(0)
        .map(({ sink, severity, status, title, text }) => `${sink} ${severity} ${status}: ${title}. ${text}`),
    )
  return { storage, down, start, after }
})

it.effect.each([true, false])("of two servers, one tells the chat what is no longer watched; faults: %s", (faults) =>
  Effect.gen(function* () {
    const { start, after, storage } = yield* makeNotifier(usualRoutes(faults))
    const [server] = [yield* start, yield* start]
    yield* server.putWatch({
      id: "w",
      addresses: [{ network: "test", address: A, name: "Vault" }, ...watchOf("w", B, C).addresses],
    })
    yield* server.putWatch(watchOf("w", C, B))
    yield* server.deleteWatch("w")
    assert.sameMembers(yield* after(16), [
      `chat info match: Vault is no longer watched. The watch w was changed, and no longer covers Vault (${A}) on test.`,
      `chat info match: 2 addresses are no longer watched. The watch w was deleted, and no longer covers ${C} on test, ${B} on test.`,
    ])
    assert.isEmpty((yield* storage.faultRows()).filter(({ slot, holder }) => slot !== holder))
  }),
)

it.effect("the chat gets a notice although only a pager gets faults", () =>
  Effect.gen(function* () {
    const { start, after } = yield* makeNotifier([
      { id: "matches", match: {}, sinks: ["chat"], faults: false },
      { id: "faults", match: {}, sinks: ["pager"], faults: true },
    ])
    const server = yield* start
    yield* server.putWatch({ id: "w", addresses: [{ network: "test", address: A, name: "Vault" }] })
    yield* server.deleteWatch("w")
    assert.deepStrictEqual(yield* after(16), [
      `chat info match: Vault is no longer watched. The watch w was deleted, and no longer covers Vault (${A}) on test.`,
    ])
  }),
)

it.effect.each([[["chat"]], [["chat", "phone"]]])(
  "a notice outlasts its sink, and arrives once; it was for %j",
  ([sinks]) =>
    Effect.gen(function* () {
      const { start, after, down } = yield* makeNotifier([])
      const server = yield* start
      down.add("chat")
      yield* server.putRoute({ id: "all", match: {}, sinks })
      yield* server.putWatch(watchOf("w", A))
      yield* server.deleteWatch("w")
      const told = yield* after(6)
      yield* server.deleteRoute("all")
      yield* server.deleteSink("chat")
      told.push(...(yield* after(16)))
      yield* server.putRoute({ id: "all", match: {}, sinks: ["phone"] })
      told.push(...(yield* after(16)))
      assert.lengthOf(told, 1)
      assert.match(told[0]!, /^phone .* is no longer watched/)
    }),
)

it.effect("a notice outlasts a failing chat and its server", () =>
  Effect.gen(function* () {
    const { start, after, down } = yield* makeNotifier(usualRoutes(true))
    const first = yield* start
    down.add("chat")
    yield* first.putWatch(watchOf("w", A))
    yield* first.deleteWatch("w")
    assert.isEmpty(yield* after(6))
    yield* first.stop
    down.clear()
    yield* TestClock.adjust("2 hours")
    yield* start
    assert.lengthOf(yield* after(16), 1)
  }),
)
