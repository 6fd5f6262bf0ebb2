import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch } from "effect"
import { endOf } from "../../../../../core/index.ts"
import { isRetraction, listener, waitForWords } from "../../../../support/host-sinks.ts"
import { waitForCheckpoint, waitForState } from "../../../../support/network.ts"
import { resourcesOf, startRuntime } from "../../../../support/runtime.ts"
import { definitions, transfer } from "../../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../../support/scripted-source.ts"
import { waitUntil } from "../../../../support/wait.ts"

/** Starts a network and holds it in a rollback until `finish` runs. `sources` counts how often its source is built and closed. */
const inRollback = Effect.fnUntraced(function* (traits: { readonly reusable?: boolean }) {
  const feed = new ScriptedFeed()
  feed.append([transfer(1)], [transfer(2)])
  const scripted = scriptedSource(feed)
  const sources = { built: 0, closed: 0 }
  const plugin: typeof scripted = {
    ...scripted,
    make: Effect.fnUntraced(function* (config) {
      const source = yield* scripted.make(config)
      // Checking a config also builds a source, so only those that run are counted.
      let hasRun = false
      yield* Effect.addFinalizer(() => Effect.sync(() => (sources.closed += Number(hasRun))))
      const run: typeof source.run = (given) => {
        if (!hasRun) sources.built++
        hasRun = true
        return source.run(given)
      }
      return { ...source, ...traits, run }
    }),
  }
  const retractions = yield* Latch.make()
  const receiver = listener("a", { before: (event) => (isRetraction(event) ? retractions.await : Effect.void) })
  const runtime = yield* startRuntime({ plugins: [plugin], resources: definitions([receiver.sink]) })
  yield* waitForCheckpoint(runtime, "test", 2)
  feed.fork(1, "x", [transfer(20)])
  yield* waitForState(runtime, "INVALIDATING")
  const finish = Effect.andThen(retractions.open, waitForWords(receiver, ["+1", "+2", "-2", "+20"]))
  return { feed, runtime, resources: resourcesOf(runtime), sources, retractions, finish }
})

describe("after a reorg", () => {
  it.live("a source that is not marked reusable is closed and rebuilt", () =>
    Effect.gen(function* () {
      const { sources, finish } = yield* inRollback({})
      yield* finish
      assert.deepStrictEqual(sources, { built: 2, closed: 1 })
    }),
  )

  it.live("a reusable source runs again, until an operator rewinds", () =>
    Effect.gen(function* () {
      const { resources, sources, finish } = yield* inRollback({ reusable: true })
      yield* finish
      assert.deepStrictEqual(sources, { built: 1, closed: 0 })
      yield* resources.rewindNetwork("test", endOf(1))
      yield* waitUntil("it is rebuilt", () => sources.built === 2 && sources.closed === 1)
    }),
  )

  it.live("a reusable source is rebuilt if the config changed during the rollback", () =>
    Effect.gen(function* () {
      const { resources, sources, finish } = yield* inRollback({ reusable: true })
      yield* resources.putNetwork({ id: "test", module: "scripted", config: { range: 3 } })
      yield* finish
      assert.deepStrictEqual(sources, { built: 2, closed: 1 })
    }),
  )

  it.live("a reusable source is rebuilt if the network was paused and resumed during the rollback", () =>
    Effect.gen(function* () {
      const { resources, sources, finish } = yield* inRollback({ reusable: true })
      yield* resources.pauseNetwork("test")
      yield* resources.resumeNetwork("test")
      yield* finish
      assert.deepStrictEqual(sources, { built: 2, closed: 1 })
    }),
  )

  it.live("a reusable source is closed if the network stays paused", () =>
    Effect.gen(function* () {
      const { resources, sources, retractions } = yield* inRollback({ reusable: true })
      yield* resources.pauseNetwork("test")
      yield* retractions.open
      yield* waitUntil("it is closed", () => sources.closed === 1)
      assert.strictEqual(sources.built, 1)
    }),
  )

  it.live("a reusable source is closed if its next run fails", () =>
    Effect.gen(function* () {
      const { feed, runtime, sources, retractions } = yield* inRollback({ reusable: true })
      feed.refusal = "the wrong chain"
      yield* retractions.open
      yield* waitForState(runtime, "FAILED")
      assert.deepStrictEqual(sources, { built: 1, closed: 1 })
    }),
  )
})
