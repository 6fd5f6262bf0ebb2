import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { endOf } from "../../../../core/model/cursor.ts"
import { at, batch, match, monitor } from "../builders.ts"
import { deliveredRange, settleAll, started, type Test } from "./steps.ts"

const makeRevisedNetwork = Effect.gen(function* () {
  const { storage, owner } = yield* started()
  const put = (title: string, matchRevision = "r1", sinks = ["log"]) =>
    storage.change({
      putMonitors: [monitor("transfers", { title, sinks }, { revision: `${title} ${sinks}`, matchRevision })],
    })
  const keptAfterPruning = Effect.fnUntraced(function* (checkpoint: number, feedRetention: number) {
    yield* storage.commitBatch(owner, batch([], { upTo: endOf(checkpoint), checkpoint: endOf(checkpoint) }))
    while (yield* storage.prune(owner, { journalDepth: 0, feedRetention, actionRetention: 0, limit: 500 }));
    const definitions = yield* Effect.forEach(yield* storage.formerRevisions(), (one) => storage.formerDefinition(one))
    return definitions.map((definition) => definition!.title)
  })
  return { storage, owner, put, keptAfterPruning }
})

export const revisions = (test: Test): void => {
  test("a former revision is kept exactly as long as a match that it made", () =>
    Effect.gen(function* () {
      const { storage, owner, put, keptAfterPruning } = yield* makeRevisedNetwork
      yield* put("dead letter")
      const { rows } = yield* storage.commitBatch(owner, batch([match(at(1))]))
      yield* settleAll(owner, rows, "gone")
      yield* put("idle")
      yield* put("old")
      yield* deliveredRange(owner, 2, 3)
      yield* put("recent")
      yield* put("recent", "r1", [])
      yield* deliveredRange(owner, 4, 5)
      yield* storage.change({ deleteMonitors: ["transfers"] })
      assert.deepStrictEqual(yield* keptAfterPruning(6, 100), ["dead letter", "old", "recent"])
      assert.deepStrictEqual(yield* keptAfterPruning(7, 2), ["dead letter", "recent"])
      assert.deepStrictEqual(yield* keptAfterPruning(8, 0), ["dead letter"])
      yield* storage.change({ discard: [{ monitor: "transfers" }] })
      assert.deepStrictEqual(yield* keptAfterPruning(9, 0), [])
    }))

  test("a former revision waits for the batch that was in flight when it ended", () =>
    Effect.gen(function* () {
      const { storage, owner, put, keptAfterPruning } = yield* makeRevisedNetwork
      yield* put("first")
      assert.deepStrictEqual(yield* keptAfterPruning(1, 100), [])
      yield* put("second", "r2")
      while (yield* storage.prune(owner, { journalDepth: 0, feedRetention: 100, actionRetention: 0, limit: 500 }));
      yield* deliveredRange(owner, 2, 2)
      assert.deepStrictEqual(yield* keptAfterPruning(3, 100), ["first"])
      assert.deepStrictEqual(yield* keptAfterPruning(4, 0), [])
    }))
}
