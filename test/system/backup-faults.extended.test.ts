import { globSync, readdirSync, statfsSync, statSync, writeFileSync } from "node:fs"
import { getPriority } from "node:os"
import { dirname, join } from "node:path"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { restore } from "../../core/storage/backup/restore.ts"
import {
  backUp,
  filler,
  newPath,
  onPostgres,
  onSqlite,
  released,
  sql,
  writeReleased,
} from "../core/storage/backup/databases.ts"
import { nameIn } from "../support/postgres.ts"
import { postgresServer } from "../support/postgres-server.ts"
import { BIN, launchNode, type Process } from "../support/process.ts"
import { canMount, smallDisk } from "../support/small-disk.ts"
import { waitFor, waitUntil } from "../support/wait.ts"

const postgres = postgresServer()

const command = (url: string, ...args: ReadonlyArray<string>) =>
  launchNode([BIN, ...args], {
    cwd: "/",
    env: { BLOCKWATCHER_DATABASE_URL: url },
  })

/** Kills a command once it has written to a file. If the test is slow, the command may finish first. */
const killWhileWriting = (process: Process, pattern: string) => {
  const isWriting = () => globSync(pattern).some((path) => (statSync(path, { throwIfNoEntry: false })?.size ?? 0) > 0)
  return Effect.andThen(
    waitUntil(pattern, () => process.hasEnded() || isWriting()),
    process.kill,
  )
}

const anchorsIn = (path: string) => sql(path, "SELECT count(*) AS n FROM anchors")[0]!["n"]

it.live("a killed backup or restore leaves the old state or the new one, and the next run cleans up", () =>
  Effect.gen(function* () {
    const [source, target] = [yield* released, yield* released]
    const file = yield* backUp(onSqlite(source))
    sql(source, filler(25))
    const states = [anchorsIn(target), anchorsIn(source)]

    yield* killWhileWriting(
      yield* command(`sqlite:${source}`, "backup", file),
      `${dirname(file)}/.blockwatcher-*/copy.db`,
    )
    const check = yield* newPath
    yield* restore(onSqlite(check), file, "move")
    assert.oneOf(anchorsIn(check), states)
    yield* onSqlite(source).backUp(file, { beforeUpgrade: false })
    assert.isEmpty(globSync(`${dirname(file)}/.blockwatcher-*/holder`))

    yield* killWhileWriting(yield* command(`sqlite:${target}`, "restore", "--new-generation", file), `${target}-wal`)
    assert.oneOf(anchorsIn(target), states)
    yield* restore(onSqlite(target), file, "new-generation")
    assert.strictEqual(anchorsIn(target), states[1])
  }),
)

it.live("a backup keeps its priority, so that it also ends on a saturated machine", () =>
  Effect.gen(function* () {
    const report = `data:text/javascript,import { getPriority } from "node:os";
      process.on("exit", () => console.log("priority", getPriority()))`
    const backup = yield* launchNode(["--import", report, BIN, "backup", yield* newPath], {
      cwd: "/",
      env: { BLOCKWATCHER_DATABASE_URL: `sqlite:${yield* released}` },
    })
    assert.strictEqual(yield* backup.ended, 0)
    assert.include(backup.output.stdout, `priority ${getPriority()}\n`)
  }),
)

it.live("a restore into PostgreSQL that is killed at its last table changes nothing", () =>
  Effect.gen(function* () {
    const url = yield* postgres.database
    const run = (text: string) => Effect.promise(() => postgres.server.execute(nameIn(url), text))
    yield* Effect.provide(Effect.void, onPostgres(url).storage)
    yield* run(`INSERT INTO anchors VALUES ('before', 1, '');
      ALTER DATABASE ${nameIn(url)} SET client_connection_check_interval = 50;
      CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(600); END';
      CREATE TRIGGER stall AFTER INSERT ON counters EXECUTE FUNCTION stall()`)
    const restoring = yield* command(url, "restore", "--move", yield* released)
    const stalled = run("SELECT FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND datname = current_database()")
    yield* waitFor("the restore stalls", stalled, (rows) => rows.length > 0)
    assert.strictEqual(yield* restoring.stop, "SIGTERM")
    assert.deepStrictEqual(yield* run("SELECT network FROM anchors"), [{ network: "before" }])
  }),
)

it.live.runIf(canMount)("on a full disk, a backup, a restore and an upgrade fail and change nothing", () =>
  Effect.gen(function* () {
    const disk = yield* smallDisk(5)
    const [path, file, large] = [join(disk, "rows.db"), join(disk, "backup"), yield* released]
    writeReleased(path)
    const before = anchorsIn(path)
    yield* onSqlite(path).backUp(file, { beforeUpgrade: false })

    // The copy of this one fits, but not the transaction that replaces the rows.
    sql(large, filler(2))
    const { message } = yield* Effect.flip(restore(onSqlite(path), large, "new-generation"))
    assert.match(message, /cannot write .*rows.db.*Make room/)
    assert.strictEqual(anchorsIn(path), before)

    const { bavail, bsize } = statfsSync(disk)
    writeFileSync(join(disk, "filler"), Buffer.alloc(bavail * bsize - 200_000))
    const backup = yield* command(`sqlite:${path}`, "backup", file)
    assert.strictEqual(yield* backup.ended, 1)
    assert.include(backup.output.stderr, "Make room")
    assert.strictEqual(anchorsIn(file), before)

    const refusal = yield* Effect.flip(Effect.provide(Effect.void, onSqlite(path).storage))
    assert.include(refusal.message, "not upgraded without a backup")
    assert.lengthOf(sql(path, "SELECT * FROM mikro_orm_migrations"), 6)
    assert.isEmpty(readdirSync(disk).filter((name) => name.startsWith(".")))
  }),
)
