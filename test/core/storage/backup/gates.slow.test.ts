import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { Blockwatcher, Feed } from "../../../../core/index.ts"
import { revisionOf } from "../../../../core/model/canonical.ts"
import { waitForCheckpoint } from "../../../support/network.ts"
import { resourcesOf } from "../../../support/runtime.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { TimedChain } from "../../rules/gates/chain.ts"
import { backUp, downgradeTo, downgradeToRules, newPath, onNewPostgres, onSqlite, sql } from "./databases.ts"

describeEachDatabase("gates on %s", (name) => {
  it.live("have their reminders in a backup, which come for an alert that outlasts a downgrade and an upgrade", () =>
    Effect.gen(function* () {
      const database = yield* name === "SQLite" ? Effect.map(newPath, onSqlite) : onNewPostgres
      const chain = new TimedChain()
      /** Runs the monitor over blocks at these times, and returns the times of all matches. */
      const run = Effect.fnUntraced(function* (times: ReadonlyArray<number>) {
        const runtime = yield* Layer.build(Blockwatcher.layer({ storage: database.storage, plugins: [chain.plugin] }))
        const { putNetwork, putMonitor } = resourcesOf(runtime)
        yield* putNetwork({ id: "n", module: "timed", config: {} })
        yield* putMonitor({ id: "m", network: "n", selector: {}, gate: { type: "edge", repeat: "1m" }, sinks: [] })
        // PostgreSQL's JSON cannot hold this text.
        for (const time of times) chain.add(time, [{ key: "\0\ud800\\u", value: 1 }])
        yield* waitForCheckpoint(runtime, "n", chain.head)
        const { items } = yield* Context.get(runtime, Feed).matches({ first: 10, after: "0" })
        return items.map(({ match }) => match.time! / 1000)
      }, Effect.scoped)

      assert.deepStrictEqual(yield* run([100]), [100])
      yield* downgradeToRules(database, yield* newPath)
      const [stored] = sql(yield* backUp(database), "SELECT definition FROM monitors")
      assert.deepStrictEqual(JSON.parse(stored!.definition).gate, { type: "edge", by: null })
      assert.deepStrictEqual(yield* run([159, 160]), [100, 160])
      assert.lengthOf(sql(yield* backUp(database), "SELECT * FROM alert_reminders"), 1)
    }),
  )

  it.live(
    "refuse a downgrade that b9a265bb could not start with, and otherwise keep their hits in b9a265bb's spelling",
    () =>
      Effect.gen(function* () {
        const database = yield* name === "SQLite" ? Effect.map(newPath, onSqlite) : onNewPostgres
        const chain = new TimedChain()
        /** Saves the gates, adds a hit, and returns the monitors of all matches. */
        const run = Effect.fnUntraced(function* (gates: Record<string, object | null>) {
          const runtime = yield* Layer.build(Blockwatcher.layer({ storage: database.storage, plugins: [chain.plugin] }))
          const { putNetwork, putMonitor, deleteMonitor } = resourcesOf(runtime)
          yield* putNetwork({ id: "n", module: "timed", config: {} })
          for (const [id, gate] of Object.entries(gates))
            yield* gate === null ? deleteMonitor(id) : putMonitor({ id, network: "n", selector: {}, gate, sinks: [] })
          chain.add(chain.head + 1, [{ key: "a", value: 1 }])
          yield* waitForCheckpoint(runtime, "n", chain.head)
          const { items } = yield* Context.get(runtime, Feed).matches({ first: 10, after: "0" })
          return items.flatMap(({ match }) => (match.alert ? [] : [match.monitor])).toSorted()
        }, Effect.scoped)
        yield* run({ news: { type: "edge", repeatWhen: "value > 1" } })
        assert.include(
          (yield* Effect.flip(downgradeTo("0018-resource-changes", database))).message,
          'gate.repeat_when from "news"',
        )

        const count = { type: "threshold", count: 3, window: "1h" }
        const total = { type: "sum", of: "value", above: "units('0.2', 1)", window: "1h" }
        yield* run({ news: null, count, total, values: { ...count, distinct: "key" } })

        const file = yield* newPath
        yield* downgradeTo("0018-resource-changes", database)
        const { message } = yield* Effect.flip(database.downgrade(file))
        assert.include(message, 'first: write gate.above of "total" in digits; remove gate.distinct from "values"')
        assert.isEmpty(yield* run({ values: null, total: { ...total, above: "2" } }))

        yield* downgradeToRules(database, file)
        const rows = sql(yield* backUp(database), "SELECT definition, revision FROM monitors ORDER BY id")
        assert.deepStrictEqual(
          rows.map(({ definition }) => JSON.parse(definition).gate),
          [
            { type: "threshold", count: 3, windowMs: 3_600_000, by: null },
            { ...total, above: "2", by: null },
          ],
        )
        for (const { definition, revision } of rows) assert.strictEqual(revision, revisionOf(JSON.parse(definition)))
        assert.deepStrictEqual(yield* run({}), ["count", "count", "count", "total"])
      }),
  )
})
