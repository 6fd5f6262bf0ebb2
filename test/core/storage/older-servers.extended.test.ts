import { assert, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"
import { useFile } from "../../../core/storage/backup/sqlite-file.ts"
import { makeHolder } from "../../../core/storage/holder.ts"
import { Storage } from "../../../core/storage/storage.ts"
import { nameIn } from "../../support/postgres.ts"
import { newDatabase, sharedPostgres } from "../../support/shared-postgres.ts"
import { DATABASES, describeEachDatabase } from "../../support/suites/databases.ts"
import { backUp, newPath, onPostgres, onSqlite, sql } from "./backup/databases.ts"
import { lease } from "./builders.ts"
import { downgradeToUnconfirmed } from "./downgrade.ts"

const ELSEWHERE = "old-host boot namespace 4242 1 id"

const NEW_DATABASE = {
  SQLite: Effect.map(newPath, (path) => ({
    ...onSqlite(path),
    // Node's own SQLite would release the locks that the server's driver holds in this process.
    execute: (statements: string) =>
      Effect.scoped(Effect.map(useFile(path), ({ native }) => void native.exec(statements))),
  })),
  PostgreSQL: Effect.gen(function* () {
    const [server, url] = [yield* sharedPostgres, yield* newDatabase]
    const execute = (statements: string) => Effect.promise(() => server.execute(nameIn(url), statements))
    return { ...onPostgres(url), execute }
  }),
}

/** A database that a test can give the tables of the last release, also under a server that has it open. */
const newOldDatabase = Effect.fnUntraced(function* (name: (typeof DATABASES)[number]) {
  const database = yield* NEW_DATABASE[name]
  const open = Effect.map(Layer.build(Layer.fresh(database.storage)), Context.get(Storage))
  return {
    open,
    execute: database.execute,
    makeOld: database.execute(downgradeToUnconfirmed(name === "SQLite" ? "sqlite" : "postgres").join(";")),
    start: Effect.scoped(open),
    format: Effect.map(backUp(database), (file) => sql(file, "SELECT max(name) AS last FROM mikro_orm_migrations")[0]!),
  }
})

describeEachDatabase("an upgrade of %s", (name) => {
  it.live("is refused while an older server runs a network, and begins once that has stopped", () =>
    Effect.gen(function* () {
      const { open, makeOld, execute, start, format } = yield* newOldDatabase(name)
      yield* Effect.gen(function* () {
        const older = yield* open
        const owner = yield* older.claim("net", lease(ELSEWHERE, { ms: 600_000 }))
        yield* makeOld
        // Today's code plays the older server, and reads this column with its lease.
        yield* execute("alter table pipelines add column confirmed_head bigint")
        yield* Effect.addFinalizer(() => Effect.orDie(older.release(owner)))
        yield* Effect.forkScoped(Effect.forever(Effect.delay(older.renew(owner, 600_000), 100)))
        const { message } = yield* Effect.flip(start)
        assert.match(message, /older release.*process 4242 on old-host runs the network "net".*Stop every server/)
        assert.deepStrictEqual(yield* format, { last: "0028-unconfirmed" })
      }).pipe(Effect.scoped)
      yield* execute("alter table pipelines drop column confirmed_head")
      yield* start
      assert.notDeepEqual(yield* format, { last: "0028-unconfirmed" })
    }),
  )

  it.live.each([
    ["waits for the lease of a server that crashed on another machine", ELSEWHERE, 2_000],
    // This machine has a process with that id, but one with another start time.
    ["does not wait for a server that crashed on this machine", makeHolder().replace(/ \d+( \S+)$/, " 1$1"), 3_600_000],
  ] as const)("%s", ([, holder, ms]) =>
    Effect.gen(function* () {
      const { open, makeOld } = yield* newOldDatabase(name)
      yield* Effect.scoped(Effect.flatMap(open, (older) => older.claim("net", lease(holder, { ms }))))
      yield* makeOld
      const upgraded = yield* open
      // The claim fails while the lease of another machine lasts.
      yield* upgraded.claim("net", lease("new", { isGone: (other) => other !== ELSEWHERE }))
    }),
  )
})

it.live(
  "an upgrade of PostgreSQL is refused while an older server stands by without a network",
  () =>
    Effect.gen(function* () {
      const { open, makeOld, start, format } = yield* newOldDatabase("PostgreSQL")
      yield* open
      yield* makeOld
      assert.match((yield* Effect.flip(start)).message, /older release.*is connected as the session \d+/)
      assert.deepStrictEqual(yield* format, { last: "0028-unconfirmed" })
    }),
  { tags: ["PostgreSQL"] },
)
