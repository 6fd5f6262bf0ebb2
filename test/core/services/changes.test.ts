import { assert, it } from "@effect/vitest"
import { Effect, Fiber, Stream } from "effect"
import { TestClock } from "effect/testing"
import log from "../../../plugins/sinks/log/index.ts"
import { resourcesOf, startRuntime } from "../../support/runtime.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"

const monitor = (id: string, more: object = {}) => ({
  id,
  network: "n",
  selector: { name: id },
  enabled: false,
  ...more,
})

it.effect("a reader gets the difference to what it last saw, however slow it is", () =>
  Effect.gen(function* () {
    const runtime = yield* startRuntime({
      plugins: [scriptedSource(new ScriptedFeed()), log],
      resources: {
        networks: [{ id: "n", module: "scripted", config: {} }],
        sinks: [{ id: "log", module: "log", config: {} }],
      },
    })
    const resources = resourcesOf(runtime)
    const watch = Effect.gen(function* () {
      const pull = yield* Stream.toPull(yield* resources.watchChanges)
      assert.deepStrictEqual(yield* pull, [[]])
      return Effect.gen(function* () {
        const pulling = yield* Effect.forkChild(pull)
        while (pulling.pollUnsafe() === undefined) yield* TestClock.adjust("1 second")
        const changes = (yield* Fiber.join(pulling)).flat().filter(({ kind }) => kind !== "network")
        return changes.map(({ kind, id, what }) => `${kind} ${id} ${what}`)
      })
    })
    const [quick, slow] = [yield* watch, yield* watch]

    yield* resources.putMonitor(monitor("a"))
    yield* resources.putMonitor(monitor("a", { title: "Twice" }))
    yield* resources.putMonitor(monitor("b", { sinks: [] }))
    yield* resources.putList({ id: "l", values: [] })
    assert.deepStrictEqual(yield* quick, ["list l PUT", "monitor a PUT", "monitor b PUT", "monitor a PROBLEM"])

    yield* resources.putRoute({ id: "r", match: {}, sinks: ["log"] })
    yield* resources.deleteMonitor("b")
    yield* resources.changeList("l", { add: ["x"] })
    yield* resources.pauseSink("log")
    const sink = ["sink log STATE", "sink log PROBLEM"]
    assert.deepStrictEqual(yield* quick, [
      "list l PUT",
      "monitor b DELETED",
      "route r PUT",
      ...sink,
      "monitor a PROBLEM",
    ])

    assert.deepStrictEqual(yield* slow, ["list l PUT", "monitor a PUT", "route r PUT", ...sink])
  }),
)
