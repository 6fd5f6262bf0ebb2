import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch } from "effect"
import { StorageError } from "../../../../core/storage/error.ts"
import { receiver, waitForWords } from "../../../support/host-sinks.ts"
import { waitForInFlight, waitForNetwork, waitForState } from "../../../support/network.ts"
import { databaseFile, startProcess } from "../../../support/runtime.ts"
import { allTransfers, definitions, sourceThatRuns, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitUntil } from "../../../support/wait.ts"

/** Once it is armed, fails the next read. */
class Outage {
  isArmed = false

  readonly before = <A, E>(read: Effect.Effect<A, E>) =>
    Effect.suspend((): Effect.Effect<A, E | StorageError> => {
      if (!this.isArmed) return read
      this.isArmed = false
      return Effect.fail(new StorageError({ operation: "read", reason: "the connection was lost", retryable: true }))
    })
}

describe.concurrent("after a failed try to apply the changes of another process, the next", () => {
  it.live("starts the network of a sink that was mended before the failure", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const plugins = [scriptedSource(new ScriptedFeed())]
      const [mine, theirs] = [receiver("mine").sink, receiver("theirs").sink]
      const editor = yield* startProcess(path, {
        plugins,
        resources: { sinks: [mine, theirs] },
        startAfter: Effect.never,
      })
      yield* editor.resources.putSink({ id: "a", module: "host:theirs", config: {} })
      yield* editor.resources.putNetwork({ id: "test", module: "scripted", config: {} })
      yield* editor.resources.putMonitor(allTransfers(["a"]))
      const outage = new Outage()
      const owner = yield* startProcess(path, { plugins, resources: { sinks: [mine] } }, ({ oldestUndelivered }) => ({
        oldestUndelivered: (network, sink) =>
          sink === "b" ? outage.before(oldestUndelivered(network, sink)) : oldestUndelivered(network, sink),
      }))
      yield* waitForNetwork(owner.runtime, "it waits", ({ error }) => error?.includes("waits for sink a") === true)

      outage.isArmed = true
      const text = JSON.stringify(["a", "b"].map((id) => ({ id, module: "host:mine", config: {} })))
      yield* editor.resources.applySeeds([{ kind: "sink", path: "sinks/both.json", text }])
      yield* waitForNetwork(owner.runtime, "it has read", ({ checkpoint }) => checkpoint !== null)
      assert.isFalse(outage.isArmed)
    }),
  )

  it.live("still delivers what a sink got since it was deleted", () =>
    Effect.gen(function* () {
      const path = yield* databaseFile
      const feed = new ScriptedFeed()
      const [reading, stopped] = [yield* Latch.make(true), yield* Latch.make(false)]
      const plugins = [sourceThatRuns(feed, (run, given) => Effect.ensuring(run(given), stopped.open))]
      // It is slow enough that only a drain delivers everything.
      const mine = receiver("mine", { before: () => Effect.andThen(stopped.await, Effect.sleep(20)) })
      const options = { plugins, resources: definitions([mine.sink]) }
      const editor = yield* startProcess(path, { ...options, startAfter: Effect.never })
      yield* editor.resources.putNetwork({ id: "idle", module: "scripted", config: {} })
      const outage = new Outage()
      const owner = yield* startProcess(path, options, ({ resourcesSince, rereads }) => ({
        resourcesSince: (known) => reading.whenOpen(resourcesSince(known)),
        // A network also reads its own.
        rereads: (networks) => (networks.length > 1 ? outage.before(rereads(networks)) : rereads(networks)),
      }))
      yield* waitForState(owner.runtime, "RUNNING")

      yield* Effect.acquireUseRelease(
        reading.close,
        Effect.fnUntraced(function* () {
          yield* editor.resources.putMonitor(allTransfers([]))
          yield* editor.resources.deleteSink("mine")
          feed.append([1, 2, 3].map(transfer))
          yield* waitForInFlight(owner.runtime)
          outage.isArmed = true
        }),
        () => reading.open,
      )
      yield* waitForWords(mine, ["+1", "+2", "+3"])
      yield* waitUntil("the read has failed", () => !outage.isArmed)
    }),
  )
})
