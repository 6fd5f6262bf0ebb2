import { copyFileSync, rmSync } from "node:fs"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { restore, type RestoreMode } from "../../../../core/storage/backup/restore.ts"
import { assignDatabaseId, RESET_RECORD } from "../../../../core/storage/generation.ts"
import { describeRestore } from "../../../../server/cli/commands/maintenance/restore-report.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { backUp, migrated, newPath, onNewPostgres, onSqlite, released, sql } from "./databases.ts"

const copyOf = (path: string) => Effect.tap(newPath, (copy) => Effect.sync(() => copyFileSync(path, copy)))

/** A database of this version, and a copy of it. */
const withBackup = Effect.gen(function* () {
  const path = yield* migrated
  sql(path, assignDatabaseId())
  return { path, database: onSqlite(path), file: yield* copyOf(path) }
})

/** Like `restore` on the file, but its rows are in PostgreSQL meanwhile. */
const restoreOnPostgres = Effect.fnUntraced(function* (path: string, file: string, mode: RestoreMode) {
  const database = yield* onNewPostgres
  yield* restore(database, path, "move")
  const restored = yield* restore(database, file, mode)
  rmSync(path)
  yield* restore(onSqlite(path), yield* backUp(database), "move")
  return restored
})

describeEachDatabase("taking over on %s", (name) => {
  const restoreInto: typeof restoreOnPostgres = (path, ...rest) =>
    name === "SQLite" ? restore(onSqlite(path), ...rest) : restoreOnPostgres(path, ...rest)

  it.live("recognises the database of a copy that the release wrote, and no other", () =>
    Effect.gen(function* () {
      const [file, same, other] = [yield* released, yield* withBackup, yield* withBackup]
      assert.isFalse((yield* restoreInto(same.path, file, "auto")).isNewGeneration)
      sql(other.path, "UPDATE deliveries SET created_at = created_at + 1")
      assert.isNull((yield* restoreInto(other.path, file, "move")).takenOver)
    }),
  )

  it.live("gives the version of the resources a new stamp, so that a server which was cut off reads them all", () =>
    Effect.gen(function* () {
      const { path, file } = yield* withBackup
      sql(
        path,
        "UPDATE counters SET value = 77 WHERE name = 'resources'",
        "INSERT INTO resource_changes VALUES (77, 77, 'old', '{}')",
      )
      yield* restoreInto(path, file, "auto")
      assert.lengthOf(
        sql(path, "SELECT 1 FROM resource_changes WHERE slot = 77 AND version = 77 AND stamp <> 'old'"),
        1,
      )
    }),
  )

  it.live("keeps the audit log of the backup, and what was added since", () =>
    Effect.gen(function* () {
      const add = (
        id: string,
      ) => `INSERT INTO blockwatcher_audit (id, created_at, actor, operation, details, outcome, no_effect)
        VALUES ('${id}', 1, 'ann', 'pauseSink', '{}', 'SUCCEEDED', 0)`
      const { path } = yield* withBackup
      sql(path, add("earlier"))
      const file = yield* copyOf(path)
      sql(path, add("later"), "DELETE FROM blockwatcher_audit WHERE id = 'earlier'")
      const rows = "SELECT id FROM blockwatcher_audit WHERE operation <> 'restore' ORDER BY seq"
      const expected = [...sql(file, rows), ...sql(path, rows)]
      yield* restoreInto(path, file, "auto")
      assert.lengthOf(expected, 2)
      assert.deepStrictEqual(sql(path, rows), expected)
    }),
  )

  it.live("does not credit a monitor with the activity of its later revision", () =>
    Effect.gen(function* () {
      const { path, file } = yield* withBackup
      const active = () => sql(path, "SELECT monitor FROM monitor_activity ORDER BY monitor")
      const others = active().slice(1)
      assert.isNotEmpty(others)
      sql(path, "UPDATE monitors SET match_revision = 'later' WHERE id = (SELECT min(monitor) FROM monitor_activity)")
      yield* restoreInto(path, file, "auto")
      assert.deepStrictEqual(active(), others)
    }),
  )

  it.live("does not hide a newer backup after an older one was restored", () =>
    Effect.gen(function* () {
      const { path, file } = yield* withBackup
      sql(path, "UPDATE pipelines SET feed_position = feed_position + 1")
      const { keptAs } = yield* restoreInto(path, file, "new-generation")
      assert.isNotNull((yield* restoreInto(path, file, "auto")).takenOver)
      sql(
        path,
        "UPDATE sinks SET definition = json_set(definition, '$.resets', json('true'))",
        `INSERT INTO source_records VALUES ('main', '${RESET_RECORD}', '', 1, 2147483647)`,
      )
      const restored = yield* restoreInto(path, keptAs!, "move")
      assert.include(restored, { takenOver: null, isNewGeneration: true })
      assert.include([...describeRestore(restored)].join(), "rewind --network main --to 1")
    }),
  )

  it.live("keeps a start that a rewind lowered and the pauses of sinks, and lets a recheck find missed events", () =>
    Effect.gen(function* () {
      const { path, file } = yield* withBackup
      const effective = "SELECT id, effective_primary FROM monitors ORDER BY id"
      sql(
        path,
        "UPDATE pipelines SET start_primary = start_primary - 1",
        "UPDATE networks SET definition = 'broken by hand'",
        "UPDATE sinks SET paused = 'by an operator'",
        "UPDATE monitors SET effective_primary = effective_primary + 3",
        "UPDATE gate_hits SET revision = 'later', consumed = 0",
      )
      assert.isNotEmpty(sql(path, "SELECT 1 FROM gate_hits"))
      const restored = yield* restoreInto(path, file, "auto")
      assert.isFalse(restored.isNewGeneration)
      assert.isEmpty(sql(path, "SELECT id FROM sinks WHERE paused IS NULL UNION SELECT id FROM gate_hits"))
      assert.deepStrictEqual(sql(path, effective), sql(file, effective))
      assert.match(
        [...describeRestore(restored)].join(),
        /blockwatcher recheck.*Paused until you resume them: .*sinks\//,
      )
    }),
  )

  it.live("ignores a network that was created again for another chain", () =>
    Effect.gen(function* () {
      const { path, file } = yield* withBackup
      sql(path, "UPDATE networks SET definition = json_set(definition, '$.module', 'other')")
      assert.isEmpty((yield* restoreInto(path, file, "auto")).takenOver!.networks)
    }),
  )
})

it.live("a network counts as created again if a fixed field of its source differs, and only then", () =>
  Effect.gen(function* () {
    for (const [field, isKept] of [
      ["chain", false],
      ["chain_id", false],
      ["confirmations", true],
    ] as const) {
      const { path, database, file } = yield* withBackup
      sql(path, `UPDATE networks SET definition = json_set(definition, '$.config.${field}', 77)`)
      const fixed = { "evm-rpc": ["chain", "chain_id"], other: ["confirmations"] }
      const { takenOver } = yield* restore(database, file, "auto", fixed)
      assert.strictEqual(takenOver!.networks.length > 0, isKept, field)
    }
  }),
)

it.live("a move warns about a backup of a running server", () =>
  Effect.gen(function* () {
    const file = yield* released
    for (const owner of ["NULL", "'server'"]) {
      sql(file, `UPDATE pipelines SET lease_owner = ${owner}`)
      const report = [...describeRestore(yield* restore(onSqlite(yield* newPath), file, "move"))].join()
      assert.strictEqual(report.includes("--new-generation"), owner !== "NULL")
    }
  }),
)

it.live(
  "an SQLite database that lost a table counts as damaged",
  () =>
    Effect.gen(function* () {
      const { path, database, file } = yield* withBackup
      sql(path, "DROP TABLE matches")
      assert.include((yield* Effect.flip(backUp(database))).message, "is damaged")
      yield* restore(database, file, "move")
      assert.isNotEmpty(sql(path, "SELECT 1 FROM matches"))
    }),
  { tags: ["SQLite"] },
)
