/* Today's code and a real release never use one database at the same time, and an upgrade leaves a way back. */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { assert, describe, layer } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { newPath, sql } from "../core/storage/backup/databases.ts"
import { printed } from "../support/code-blocks.ts"
import { nameIn } from "../support/postgres.ts"
import { launchNode, temporaryFolder } from "../support/process.ts"
import { newDatabase, sharedPostgres } from "../support/shared-postgres.ts"
import { DATABASES } from "../support/suites/databases.ts"
import { wait } from "../support/wait.ts"
import { startNode, TOKEN } from "./chain.ts"
import { checkOut, copyInto, isInHistory } from "./checkout.ts"
import type { Settings } from "./lockout/program.ts"
import { runCommand } from "./command.ts"

const ROOT = join(import.meta.dirname, "../..")
const PROGRAM = join(import.meta.dirname, "lockout/program.ts")
const KILLED_UPGRADE = join(ROOT, "test/core/storage/backup/killed-upgrade.ts")

/** A checkout of a release, and the program in it. */
class Released extends Context.Service<Released, { readonly folder: string; readonly program: string }>()(
  "test/Released",
) {}

const layerOf = (release: Parameters<typeof checkOut>[0]) =>
  Layer.effect(
    Released,
    Effect.gen(function* () {
      const folder = yield* checkOut(release)
      return { folder, program: yield* copyInto(folder, PROGRAM) }
    }),
  )

type Version = "released" | "today"

const launch = Effect.fnUntraced(function* (version: Version, settings: Settings) {
  const program = version === "today" ? PROGRAM : (yield* Released).program
  return yield* launchNode(["--conditions=blockwatcher-source", program], {
    cwd: yield* temporaryFolder,
    env: { SETTINGS: JSON.stringify(settings) },
    hasInput: true,
  })
})

const start = Effect.fnUntraced(function* (version: Version, settings: Settings) {
  const { output, waitUntil, type, stop } = yield* launch(version, settings)
  const untilPrinted = (line: string) => waitUntil(`it prints ${line}`, () => output.stdout.includes(`${line}\n`))
  yield* untilPrinted("started")
  return {
    untilPrinted,
    emit: (text: string) => Effect.andThen(type(`${text}\n`), untilPrinted(`stored ${text}`)),
    /** Stops it, and returns the texts of the events that its action has run. */
    stop: Effect.map(stop, () => Array.from(output.stdout.matchAll(/^ran (.*)$/gm), ([, text]) => text!).toSorted()),
  }
})

/** Returns what a program prints as its start fails. */
const refusalOf = Effect.fnUntraced(function* (version: Version, settings: Settings) {
  const { output, waitUntil, hasEnded, ended } = yield* launch(version, settings)
  yield* waitUntil("it ends or starts", () => hasEnded() || output.stdout.includes("started\n"))
  assert.notInclude(output.stdout, "started\n")
  assert.strictEqual(yield* ended, 1)
  return output.stderr
})

/** Starts a program, and asserts that it runs these waiting events once each. */
const assertFinishes = Effect.fnUntraced(function* (version: Version, settings: Settings, texts: Array<string>) {
  const process = yield* start(version, { ...settings, action: "runs" })
  for (const text of texts) yield* process.untilPrinted(`ran ${text}`)
  assert.deepStrictEqual(yield* process.stop, texts)
})

/** Leaves events that wait for the action, as the release stores them. */
const leaveWaiting = Effect.fnUntraced(function* (settings: Settings, texts: ReadonlyArray<string>) {
  const released = yield* start("released", { ...settings, action: "waits" })
  yield* Effect.forEach(texts, released.emit)
  yield* released.stop
})

const query = Effect.fnUntraced(function* (address: string, statement: string) {
  if (!address.startsWith("postgres:")) return sql(address, "PRAGMA busy_timeout = 60000", statement)
  const server = yield* sharedPostgres
  return yield* wait(() => server.execute(nameIn(address), statement))
})

/** What an upgrade changes first: the list of migrations, and the backup, which is a file or further tables. */
const formatOf = Effect.fnUntraced(function* (address: string, migrations: string) {
  const tables = address.startsWith("postgres:")
    ? "select tablename from pg_tables where schemaname = 'public' order by 1"
    : "select name from sqlite_schema order by 1"
  return {
    migrations: yield* query(address, `select name from ${migrations} order by name`),
    tables: yield* query(address, tables),
    hasBackupFile: existsSync(`${address}.before-upgrade`),
  }
})

const variablesOf = (address: string) => ({
  BLOCKWATCHER_DATABASE_URL: address.startsWith("postgres:") ? address : `sqlite:${address}`,
})

describe.skipIf(!isInHistory("0.13.0"))("an upgrade from 0.13.0", () => {
  layer(layerOf("0.13.0"), { excludeTestServices: true })((it) => {
    for (const name of DATABASES) {
      const newAddress = name === "SQLite" ? newPath : newDatabase
      const options = { tags: [name] }

      it.effect(
        `is refused on ${name} while that runs a network`,
        () =>
          Effect.gen(function* () {
            const node = yield* startNode([0, 1, 2])
            const settings = { database: yield* newAddress, network: { url: node.url, token: TOKEN } }
            const released = yield* start("released", settings)
            const format = formatOf(settings.database, "mikro_orm_migrations")
            const before = yield* format

            assert.match(yield* refusalOf("today", settings), /older release still uses them.*Stop every server/)
            assert.deepStrictEqual(yield* format, before)

            yield* released.stop
            yield* start("today", settings)
            assert.notDeepEqual(yield* format, before)
          }),
        options,
      )

      it.effect(
        `is refused on ${name} while that only runs an action, and then locks it out`,
        () =>
          Effect.gen(function* () {
            const settings: Settings = { database: yield* newAddress, action: "runs" }
            const released = yield* start("released", settings)
            const format = formatOf(settings.database, "mikro_orm_migrations")
            const before = yield* format

            // On PostgreSQL, its session can show it first.
            assert.match(
              yield* refusalOf("today", settings),
              /older release.*(process \d+ on \S+ runs actions|session)/,
            )
            assert.deepStrictEqual(yield* format, before)
            yield* Effect.andThen(released.emit("a"), released.untilPrinted("ran a"))

            yield* released.stop
            yield* (yield* start("today", settings)).stop
            assert.match(
              yield* refusalOf("released", settings),
              /written by a newer version.*up to '0034-missed-blocks'/,
            )
          }),
        options,
      )

      it.effect(
        `on ${name} loses nothing if it is killed, and leaves a backup that 0.13.0 restores`,
        () =>
          Effect.gen(function* () {
            const database = yield* newAddress
            yield* leaveWaiting({ database }, ["a"])

            const killed = yield* launchNode([KILLED_UPGRADE, database, "0035-"], { cwd: ROOT, env: {} })
            assert.strictEqual(yield* killed.ended, "SIGKILL", killed.output.stderr)
            // The database still has the old format.
            yield* leaveWaiting({ database }, ["b"])
            yield* assertFinishes("today", { database }, ["a", "b"])

            const [file, restored] = [yield* newPath, yield* newAddress]
            yield* runCommand(ROOT, ["backup", "--before-upgrade", file], variablesOf(database), 0)
            // A new generation would park both events for an operator.
            yield* runCommand((yield* Released).folder, ["restore", "--move", file], variablesOf(restored), 0)
            yield* assertFinishes("released", { database: restored }, ["a", "b"])
          }),
        options,
      )
    }
  })
})

// It is the last release whose event store has other tables.
describe.skipIf(!isInHistory("0.12.0"))("an upgrade of an event store from 0.12.0", () => {
  layer(layerOf("0.12.0"), { excludeTestServices: true })((it) => {
    for (const name of DATABASES) {
      const newAddress = name === "SQLite" ? newPath : newDatabase
      const options = { tags: [name] }

      it.effect(
        `is refused while that uses the same event store on ${name}, and locks it out until the guide's step back`,
        () =>
          Effect.gen(function* () {
            const eventStore = yield* newAddress
            // Each has its own runtime's database, which therefore cannot tell.
            const old: Settings = { database: yield* newPath, eventStore, action: "waits" }
            const current: Settings = { database: yield* newPath, eventStore, action: "runs" }
            const released = yield* start("released", old)
            const format = formatOf(eventStore, "blockwatcher_migrations")
            const before = yield* format

            assert.match(yield* refusalOf("today", current), /event store program.*process \d+ on \S+ runs actions/)
            assert.deepStrictEqual(yield* format, before)

            yield* Effect.andThen(released.emit("a"), released.stop)
            yield* assertFinishes("today", current, ["a"])
            assert.match(yield* refusalOf("released", old), /event store program.*newer version.*up to '0002-actions'/)

            yield* query(eventStore, printed("docs/guides/upgrading.md", "sql", "blockwatcher_migrations"))
            yield* start("released", old)
          }),
        options,
      )
    }

    it.effect(
      "prints the grants that the role of an event store lacks",
      () =>
        Effect.gen(function* () {
          const [database, owned] = [yield* newPath, yield* newDatabase]
          yield* leaveWaiting({ database, eventStore: owned }, ["a"])
          const role = `${nameIn(owned)}_worker`
          yield* query(
            owned,
            `create role ${role} login password 'worker'; grant create on schema public to ${role};
            grant all on all tables in schema public to ${role}; revoke insert on blockwatcher_migrations from ${role}`,
          )
          const eventStore = Object.assign(new URL(owned), { username: role, password: "worker" }).href

          const refusal = yield* refusalOf("today", { database, eventStore, action: "runs" })
          yield* query(owned, /Run as the owner of the tables: (.*;)/.exec(refusal)![1]!)
          yield* assertFinishes("today", { database, eventStore }, ["a"])
        }),
      { tags: ["PostgreSQL"] },
    )
  })
})
