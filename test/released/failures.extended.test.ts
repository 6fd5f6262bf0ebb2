import { readFileSync, writeFileSync } from "node:fs"
import { gunzipSync } from "node:zlib"
import { assert, it } from "@effect/vitest"
import { Actions } from "blockwatcher"
import { Context, Effect } from "effect"
import { TestClock } from "effect/testing"
import { at, batch } from "../core/storage/builders.ts"
import { claim } from "../core/storage/contract/steps.ts"
import { databaseFile, openStorage, runOver } from "../support/runtime.ts"
import { recorded } from "./releases.ts"

it.effect("a delivery that failed under 0.8.0 outlasts the retention with its call", () =>
  Effect.gen(function* () {
    const path = yield* databaseFile
    writeFileSync(path, gunzipSync(readFileSync(recorded("0.8.0", "sqlite.db.gz"))))
    const storage = yield* TestClock.withLive(openStorage(path))
    const runtime = yield* TestClock.withLive(runOver(storage, { startAfter: Effect.never }))
    const actions = Context.get(runtime, Actions)
    const failed = yield* actions.list({ state: "failed" })
    const { id, matchId } = failed.deliveries[0]!
    // These would keep the event too.
    yield* actions.cancelAll({ states: ["parked", "waiting"] })

    yield* TestClock.setTime(Date.parse("2026-02-01"))
    const owner = yield* claim(storage, "main")
    yield* storage.commitBatch(owner, batch([], { upTo: at(1_000), checkpoint: at(1_000) }))
    while (yield* storage.prune(owner, { journalDepth: 0, feedRetention: 0, actionRetention: 0, limit: 500 }));

    const left = (yield* actions.list({ action: "failed" })).deliveries.filter(({ network }) => network === "main")
    assert.deepStrictEqual(left, failed.deliveries)
    assert.include((yield* actions.calls(left)).get(id)![0], { operation: "failed.send", state: "done" })
    assert.deepStrictEqual(yield* storage.matchState(matchId!), { canonical: true, life: 1 })
  }),
)
