import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { compareCursors, endOf } from "../../../../core/model/cursor.ts"
import type { SourceBatch } from "../../../../core/plugin/index.ts"
import { Gate } from "../../../support/gate.ts"
import { recorder } from "../../../support/host-sinks.ts"
import { checkpointOf, waitForCheckpoint } from "../../../support/network.ts"
import { networkNow, startOver } from "../../../support/runtime.ts"
import { definitions, sourceThatRuns, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed } from "../../../support/scripted-source.ts"
import { turns } from "../../../support/test-clock.ts"
import { waitFor } from "../../../support/wait.ts"

/** Runs a network whose first block has a transfer, and whose batches go through `change`. */
const start = Effect.fnUntraced(function* (
  change: (batch: SourceBatch) => SourceBatch,
  alterStorage: Parameters<typeof startOver>[0] = () => ({}),
) {
  const feed = new ScriptedFeed()
  feed.append([transfer(1)])
  const { sink, values } = recorder("out")
  const source = sourceThatRuns(feed, (script, run) => script({ ...run, emit: (batch) => run.emit(change(batch)) }))
  const { runtime } = yield* startOver(alterStorage, { plugins: [source], resources: definitions([sink]) })
  return { feed, runtime, values }
})

it.live("a batch that rules out an event for a deleted monitor is delivered", () =>
  Effect.gen(function* () {
    const { runtime, values } = yield* start((batch) => ({
      ...batch,
      ruledOut: batch.events.map((event) => ({ ...event, interests: ["deleted"] })),
    }))
    yield* waitForCheckpoint(runtime, "test", 1)
    assert.deepStrictEqual(values, [1])
  }),
)

it.live("a batch whose events give no fields stops the network, and is not skipped", () =>
  Effect.gen(function* () {
    const { runtime } = yield* start((batch) => ({
      ...batch,
      events: batch.events.map((event) => ({ ...event, fields: () => undefined as never })),
    }))
    const network = yield* waitFor(
      "it is matched",
      networkNow(runtime, "test"),
      (now) => now.error !== null || checkpointOf(now) === 1,
    )
    assert.match(network.error ?? "", /the result of fields must be .*; correct the plugin/)
    assert.isBelow(checkpointOf(network), 1)
  }),
)

it.live("an empty batch that overtakes the write of an earlier checkpoint keeps its own", () =>
  Effect.gen(function* () {
    const writing = new Gate("closed")
    const { feed, runtime } = yield* start(
      (batch) => batch,
      ({ checkpoint }) => ({
        checkpoint: (owner, cursor) =>
          Effect.tap(checkpoint(owner, cursor), compareCursors(cursor, endOf(1)) === 0 ? writing.pass : Effect.void),
      }),
    )
    yield* writing.reached
    feed.append([])
    yield* waitForCheckpoint(runtime, "test", 2)
    yield* writing.open
    yield* turns(50)
    assert.strictEqual(checkpointOf(yield* networkNow(runtime, "test")), 2)
  }),
)
