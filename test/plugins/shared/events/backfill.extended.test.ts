import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { endOf } from "../../../../core/plugin/index.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { waitFor } from "../../../support/wait.ts"
import { MemoryStream, revised, setUp } from "./harness.ts"

/** Delivers the readings 1 to 5, replaces page 2 once the network no longer compares it, and starts a backfill. */
const backfillAfter = Effect.fnUntraced(function* (corrected: MemoryStream["pages"][number], journalDepth: number) {
  const stream = new MemoryStream(revised(1, 1), revised(2, 2, 3), revised(50, 4), revised(100, 5))
  const { ledger, start } = yield* setUp({ journalDepth })
  const { runtime, resources, prune } = yield* start(stream.plugin({ corrections: 3 }))
  yield* waitForCheckpoint(runtime, "test", 100)
  yield* prune(journalDepth)
  stream.pages[1] = corrected
  yield* resources.backfillMonitor("all", { from: 1, sinks: ["ledger"] })

  const outcome = Effect.gen(function* () {
    const [backfill] = yield* waitFor("the backfill ends", resources.backfills, ([now]) => now?.state === "DONE")
    // A sink gets its matches in order, so this one arrives after those of the backfill.
    stream.pages.push(revised(101, 6))
    yield* waitFor("the new reading arrives", Effect.sync(ledger.readings), (readings) => readings.includes(6))
    return { readings: ledger.readings(), error: backfill!.error }
  })
  return { resources, outcome }
})

it.live("a backfill reports a changed event beyond the journal, and does not deliver it", () =>
  Effect.gen(function* () {
    const { readings, error } = yield* (yield* backfillAfter(revised(2, 7, 3), 5)).outcome
    assert.deepStrictEqual(readings, [1, 2, 3, 4, 5, 6])
    assert.match(error ?? "", /2 to 2.*has changed/)
  }),
)

it.live("a backfill delivers an event that was only added to a page beyond the journal", () =>
  Effect.gen(function* () {
    const outcome = yield* (yield* backfillAfter(revised(2, 7, 2, 3), 5)).outcome
    assert.deepStrictEqual(outcome, { readings: [1, 2, 3, 4, 5, 6, 7], error: null })
  }),
)

it.live("a backfill waits at a changed page within the journal, and names the rewind that ends the wait", () =>
  Effect.gen(function* () {
    const { resources, outcome } = yield* backfillAfter(revised(2, 7, 3), 500)
    const advice = /position 2 has changed.*rewind it to position 1/
    yield* waitFor("the wait is shown", resources.backfills, ([now]) => advice.test(now?.waitingFor ?? ""))
    yield* resources.rewindNetwork("test", endOf(1))
    assert.deepStrictEqual(yield* outcome, { readings: [1, 3, 4, 5, 6, 7], error: null })
  }),
)
