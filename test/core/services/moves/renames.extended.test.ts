/* A block that is being read while a monitor is renamed is matched by the old monitor or by the new one. */
import { assert, it } from "@effect/vitest"
import { Effect, Latch } from "effect"
import type { SinkEvent } from "../../../../core/index.ts"
import { databaseFile, resourcesOf, startRuntime } from "../../../support/runtime.ts"
import { allTransfers, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitFor, waitUntil } from "../../../support/wait.ts"
import { seedOf } from "../../definitions/payments/support.ts"

it.live.each(["the network's owner", "another process"])(
  "a rename by %s loses no block that is on its way",
  (renamer) =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      const [asked, answered] = [Latch.makeUnsafe(), Latch.makeUnsafe(true)]
      const { run } = feed
      const withSlowNode: typeof run = (range) => (given) =>
        run(range)({
          ...given,
          emit: (batch) => asked.open.pipe(Effect.andThen(answered.await), Effect.andThen(given.emit(batch))),
        })
      Object.assign(feed, { run: withSlowNode })
      const blocks: Array<number> = []
      const deliver = (event: SinkEvent) =>
        Effect.sync(
          () =>
            void (event.type === "match" && blocks.push(Number((event.event["block"] as { number: number }).number))),
        )
      const options = {
        path: yield* databaseFile,
        plugins: [scriptedSource(feed)],
        resources: { sinks: [{ id: "ledger", deliver }] },
      }
      const named = (id: string) => [
        seedOf("network", { id: "test", module: "scripted", config: {} }),
        seedOf("monitor", allTransfers(["ledger"], { id })),
      ]
      const owner = resourcesOf(yield* startRuntime(options))
      yield* owner.applySeeds(named("old"))
      feed.append([transfer(1)])
      yield* waitUntil("the first block is delivered", () => blocks.length === 1)
      const resources = renamer === "another process" ? resourcesOf(yield* startRuntime(options)) : owner

      yield* Effect.andThen(answered.close, asked.close)
      feed.append([transfer(2)])
      yield* asked.await
      // It is refused until the first delivery is recorded.
      yield* waitUntil("it is renamed", Effect.isSuccess(resources.applySeeds(named("new"), { prune: true })))
      yield* waitFor("the owner knows of it", owner.monitors, ([only]) => only?.id === "new")
      yield* answered.open
      feed.append([transfer(3)])
      yield* waitUntil("the last block is delivered", () => blocks.includes(3))
      assert.deepStrictEqual(blocks, [1, 2, 3])
    }),
)
