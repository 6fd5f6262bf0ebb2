import { readdirSync, readFileSync, writeFileSync } from "node:fs"
import { dirname, join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect, Logger } from "effect"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { migrations } from "../../../../core/storage/migrations/index.ts"
import { launchNode } from "../../../support/process.ts"
import { newDatabase } from "../../../support/shared-postgres.ts"
import { backUp, newPath, onPostgres, onSqlite, released, sql, type TestDatabase } from "./databases.ts"

const STEPS = migrations
  .filter(({ name }) => name > "0028-unconfirmed")
  .map(({ name }, i, all) => `upgrading the tables: migration ${i + 1} of ${all.length} (${name})`)

/** Returns the log of the killed process. */
const killAt = Effect.fnUntraced(function* (address: string, moment: string) {
  const cwd = import.meta.dirname
  const { ended, output } = yield* launchNode([join(cwd, "killed-upgrade.ts"), address, moment], { cwd, env: {} })
  assert.strictEqual(yield* ended, "SIGKILL", output.stderr)
  return output.stdout
})

const logOfStart = ({ storage }: TestDatabase) => {
  const lines: Array<string> = []
  const logger = Logger.make(({ message }) => lines.push(String(message).replace(/[\d.]+ s$/, "N s")))
  return Effect.succeed(lines).pipe(Effect.provide(storage), Effect.provide(Logger.layer([logger])))
}

const rowsIn = (file: string) =>
  Object.fromEntries(
    sql(file, "SELECT name FROM sqlite_schema WHERE type = 'table' AND name NOT LIKE 'sqlite_%'").map(({ name }) => [
      name as string,
      sql(file, `SELECT ${name === "mikro_orm_migrations" ? "name" : "*"} FROM ${name}`)
        .map((row) => JSON.stringify(row))
        .toSorted(),
    ]),
  )

const survives = Effect.fnUntraced(function* (
  database: TestDatabase,
  address: string,
  afterKill: Effect.Effect<void> = Effect.void,
) {
  assert.isEmpty(yield* logOfStart(database))
  yield* restore(database, yield* released, "move")
  assert.isEmpty(yield* logOfStart(database))
  const current = yield* backUp(database)
  yield* database.makeOld("0028-unconfirmed")
  const old = rowsIn(yield* backUp(database))
  assert.isNotEmpty(old["matches"])

  // The event loop gets no turn between the last line and the kill.
  const begun = [`backing up ${database.name} before its tables are upgraded`, ...STEPS]
  const log = yield* killAt(address, STEPS.at(-1)!)
  for (const line of begun) assert.include(log, line)
  yield* afterKill
  assert.deepStrictEqual(rowsIn(yield* backUp(database)), old)

  assert.deepStrictEqual(yield* logOfStart(database), [...begun, `upgraded ${database.name} in N s`])
  assert.deepStrictEqual(rowsIn(yield* backUp(database)), rowsIn(current))
  const kept = yield* backUp(database, true)
  assert.deepStrictEqual(rowsIn(kept), old)
  yield* restore(onSqlite(yield* newPath), kept, "move")
})

it.live(
  "an upgrade on SQLite logs its steps, and survives kills in a migration and in the backup",
  () =>
    Effect.gen(function* () {
      const path = yield* newPath
      const workFolders = () => readdirSync(dirname(path)).filter((name) => name.startsWith("."))
      const killInBackup = Effect.gen(function* () {
        yield* killAt(path, "rename")
        assert.lengthOf(workFolders(), 1)
        // A restarted container has another pid namespace, so it cannot tell that the process is gone.
        const holder = join(dirname(path), workFolders()[0]!, "holder")
        writeFileSync(holder, readFileSync(holder, "utf8").replace(/pid:\[\d+\]/, "pid:[1]"))
      })
      yield* survives(onSqlite(path), path, Effect.scoped(killInBackup))
      assert.isEmpty(workFolders())
    }),
  { tags: ["SQLite"] },
)

it.live("an upgrade on PostgreSQL logs its steps, and survives a kill in a migration", () =>
  Effect.flatMap(newDatabase, (url) => survives(onPostgres(url), url)),
)
