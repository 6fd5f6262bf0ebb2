import { assert, it } from "@effect/vitest"
import { Effect, Layer } from "effect"
import { Blockwatcher } from "../../../../core/index.ts"
import { deletedSilencesAt } from "../../../../core/storage/backup/unsupported.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { backUp, newPath, onNewPostgres, onSqlite, sql } from "./databases.ts"

describeEachDatabase("on %s", (name) => {
  it.live("a downgrade deletes and names the silences that would be wider or earlier, and no other", () =>
    Effect.gen(function* () {
      const database = yield* name === "SQLite" ? Effect.map(newPath, onSqlite) : onNewPostgres
      const silences = [
        { id: "address", match: { addresses: [`0x${"ab".repeat(20)}`] } },
        { id: "key", match: { keys: ["7"] } },
        { id: "later", match: {}, from: "2099-01-01T00:00:00Z" },
        { id: "watch", match: { watches: ["protocol"] } },
      ].map((silence) => ({ ...silence, until: "2100-01-01T00:00:00Z" }))
      yield* Effect.scoped(Layer.build(Blockwatcher.layer({ storage: database.storage, resources: { silences } })))
      const file = yield* newPath
      for (const earlier of [yield* newPath, yield* newPath])
        assert.isEmpty((yield* deletedSilencesAt(yield* database.downgrade(earlier), earlier)).ids)
      const migration = yield* database.downgrade(file)
      assert.deepStrictEqual((yield* deletedSilencesAt(migration, file)).ids, ["address", "later", "watch"])
      assert.deepStrictEqual(sql(yield* backUp(database), "SELECT id FROM silences"), [{ id: "key" }])
    }),
  )
})
