import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Blockwatcher, Storage } from "../../../../core/index.ts"
import { revisionOf } from "../../../../core/model/canonical.ts"
import { keyedSilencesIn } from "../../../../core/storage/backup/unsupported.ts"
import log from "../../../../plugins/sinks/log/index.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { backUp, downgradeTo, newPath, onNewPostgres, onSqlite, released, sql } from "./databases.ts"

describeEachDatabase("on %s", (name) => {
  it.live("a backup holds the alerts about faults, and a downgrade leaves rules that c8cbbf5 reads", () =>
    Effect.gen(function* () {
      const database = yield* name === "SQLite" ? Effect.map(newPath, onSqlite) : onNewPostgres
      const route = { id: "all", match: {}, sinks: ["log"] }
      const silence = { id: "work", match: {}, until: "2100-01-01T00:00:00.000Z" }
      const resources = {
        sinks: [{ id: "log", module: "log", config: {} }],
        routes: [{ ...route, faults: true }],
        silences: [
          { ...silence, faults: false },
          { ...silence, id: "of-one-key", match: { keys: ["7"] } },
        ],
      }
      yield* Effect.scoped(Layer.build(Blockwatcher.layer({ storage: database.storage, plugins: [log], resources })))
      const row = { slot: "log database 1", holder: "gone", state: "{}" }
      yield* Storage.use(({ putFaultRow }) => putFaultRow(row)).pipe(Effect.provide(database.storage))
      assert.deepEqual(sql(yield* backUp(database), "SELECT * FROM blockwatcher_fault_alerts"), [row])

      const file = yield* newPath
      yield* downgradeTo("0018-resource-changes", database, file)
      assert.deepStrictEqual(yield* keyedSilencesIn(file), ["of-one-key"])
      assert.isEmpty(yield* keyedSilencesIn(yield* released))
      const rules = sql(yield* backUp(database), "SELECT * FROM routes UNION ALL SELECT * FROM silences")
      assert.deepStrictEqual(
        rules.map(({ definition, revision }) => [JSON.parse(definition), revision]),
        [route, silence].map((rule) => [rule, revisionOf(rule)]),
      )
    }),
  )
})
