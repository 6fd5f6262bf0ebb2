import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { receiver } from "../../../support/host-sinks.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { startOver } from "../../../support/runtime.ts"
import { definitions, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { NotOwner } from "../../../../core/storage/error.ts"

describe("an owner that is overtaken while it writes the outcomes of a digest", () => {
  for (const size of [100, 2_000]) {
    it.live(`of ${size} matches goes on, or stands by`, () =>
      Effect.gen(function* () {
        const feed = new ScriptedFeed()
        feed.append(Array.from({ length: size }, (_, i) => transfer(i)))
        const a = receiver("a", { aggregate: { windowMs: 86_400_000, maxBatch: size } })
        let overtaken = false
        const { runtime } = yield* startOver(
          ({ settle }) => ({
            settle: (owner, input) => {
              if (overtaken || input.outcomes.length === 0) return settle(owner, input)
              overtaken = true
              return Effect.fail(new NotOwner({ network: owner.network }))
            },
          }),
          { plugins: [scriptedSource(feed)], resources: definitions([a.sink]), settings: { drainTimeoutMs: 100 } },
        )
        yield* waitForCheckpoint(runtime, "test", 1)
      }),
    )
  }
})

describe("a source whose write finds that another process has taken over", () => {
  it.live("runs again only after a new claim of the network", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      feed.append([transfer(1)])
      const owners: Array<unknown> = []
      const { runtime } = yield* startOver(
        ({ noteCaughtUp }) => ({
          noteCaughtUp: (owner) => {
            owners.push(owner)
            return owners.length === 1 ? Effect.fail(new NotOwner({ network: owner.network })) : noteCaughtUp(owner)
          },
        }),
        { plugins: [scriptedSource(feed)], resources: definitions([receiver("a").sink]) },
      )
      yield* waitForCheckpoint(runtime, "test", 1)
      assert.notDeepEqual(owners[1], owners[0])
    }),
  )
})

describe("the outcomes of a digest", () => {
  it.live("are written together, so that no restart finds a part of it", () =>
    Effect.gen(function* () {
      const size = 700
      const feed = new ScriptedFeed()
      feed.append(Array.from({ length: size }, (_, i) => transfer(i)))
      const a = receiver("a", { aggregate: { windowMs: 86_400_000, maxBatch: size } })
      const written: Array<number> = []
      const { runtime } = yield* startOver(
        ({ settle }) => ({
          settle: (owner, input) => {
            if (input.outcomes.length > 0) written.push(input.outcomes.length)
            return settle(owner, input)
          },
        }),
        { plugins: [scriptedSource(feed)], resources: definitions([a.sink]) },
      )
      yield* waitForCheckpoint(runtime, "test", 1)
      assert.deepStrictEqual(written, [size])
    }),
  )
})
