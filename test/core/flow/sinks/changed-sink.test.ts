import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { waitForLetters } from "../../../support/dead-letters.ts"
import { Gate } from "../../../support/gate.ts"
import { receiver } from "../../../support/host-sinks.ts"
import { resourcesOf, startOver } from "../../../support/runtime.ts"
import { definitions, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { waitUntil } from "../../../support/wait.ts"

describe("a change of a sink", () => {
  it.live("that comes while rows are marked offered is heeded before the first of them is sent", () =>
    Effect.gen(function* () {
      const feed = new ScriptedFeed()
      feed.append([transfer(1)])
      const delivering = new Gate("closed")
      const offering = new Gate("open")
      const a = receiver("a", { before: (what) => (what === "+1" ? delivering.pass : Effect.never) })
      let committed = 0
      const { runtime } = yield* startOver(
        ({ commitBatch, settle }) => ({
          commitBatch: (owner, input) =>
            Effect.tap(commitBatch(owner, input), () => Effect.sync(() => (committed += input.matches.length))),
          settle: (owner, input) =>
            input.offered.length === 0 ? settle(owner, input) : Effect.andThen(settle(owner, input), offering.pass),
        }),
        { plugins: [scriptedSource(feed)], resources: definitions([a.sink]), settings: { drainTimeoutMs: 100 } },
      )
      yield* delivering.reached
      yield* offering.close
      feed.append([transfer(2)])
      yield* waitUntil("2 is committed", () => committed === 2)
      yield* delivering.open
      yield* offering.reached
      yield* resourcesOf(runtime).pauseSink("a")
      yield* offering.open
      yield* waitForLetters(runtime, 1)
      assert.deepStrictEqual(a.attempts, ["+1"])
    }),
  )
})
