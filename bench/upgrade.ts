import assert from "node:assert/strict"
import { readdirSync } from "node:fs"
import { dirname, join } from "node:path"
import { DatabaseSync } from "node:sqlite"
import { Effect, Layer } from "effect"
import { downgradeToAcknowledged } from "../test/core/storage/downgrade.ts"
import { nameIn, PostgresClient } from "../test/support/postgres.ts"
import { launchProgram } from "../test/support/process.ts"
import { fillPostgres, fillSqlite } from "./queries-database.ts"

/**
 * Upgrades a large database from the tables of release 0.4.0. One process is killed in the backup and one in the
 * first migration, and then the upgrade runs to its end. The log shows the times.
 *
 * `node bench/upgrade.ts [sqlite|postgres] [MATCHES]`
 */

const isSqlite = process.argv[2] !== "postgres"
const matches = Number(process.argv[3] ?? 1_000_000)
const PROGRAM = join(import.meta.dirname, "../test/core/storage/backup/killed-upgrade.ts")

const execute = (address: string, statement: string) =>
  Effect.promise(async (): Promise<ReadonlyArray<Record<string, unknown>>> => {
    if (!isSqlite) return new PostgresClient(Number(new URL(address).port)).execute(nameIn(address), statement)
    const database = new DatabaseSync(address)
    const rows = database.prepare(statement).all()
    database.close()
    return rows
  })

await Effect.gen(function* () {
  const fill = isSqlite ? fillSqlite : fillPostgres
  const { address, storage } = (yield* fill([{ monitors: matches / 100, matches }]))[0]!
  for (const statement of downgradeToAcknowledged(isSqlite ? "sqlite" : "postgres")) yield* execute(address, statement)

  for (const step of ["backing up", "migration 1 of"]) {
    const child = yield* launchProgram([process.execPath, PROGRAM, address, "no moment"], { cwd: ".", env: {} })
    yield* child.waitUntil(step, () => child.output.stdout.includes(step))
    // Lets the step get under way.
    yield* Effect.sleep(matches / 10_000)
    yield* child.kill
    console.log(`${child.output.stdout}ended with ${yield* child.ended}`)
  }
  yield* Effect.scoped(Layer.build(storage))

  for (const table of ["matches", "deliveries"]) {
    const kept = isSqlite
      ? { at: `${address}.before-upgrade`, from: table }
      : { at: address, from: `before_upgrade_${table}` }
    for (const { at, from } of [{ at: address, from: table }, kept]) {
      const [row] = yield* execute(at, `select count(*) as n from ${from}`)
      assert.equal(Number(row!["n"]), matches)
    }
  }
  if (isSqlite) assert.ok(!readdirSync(dirname(address)).some((name) => name.startsWith(".")), "a work folder is left")
  console.log(`the database and its backup each hold ${matches} matches and deliveries`)
}).pipe(Effect.scoped, Effect.runPromise)
