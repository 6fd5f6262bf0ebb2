import type { MikroORM } from "@mikro-orm/core"
import { Effect, Schedule, type Scope } from "effect"
import { backoffSchedule } from "../../base/backoff.ts"
import { eventTables, eventTablesExist, SHARED_DATABASE_ADVICE } from "../../storage/event-tables.ts"
import { actionStatements } from "../../storage/migrations/0007-rules/index.ts"
import { type Dialect, dialects } from "../../storage/migrations/dialect.ts"
import { CallersTransaction, holdsConnection, whenConnectionIsFree } from "./callers-transaction.ts"
import { EventStoreUnusable, type EventTablesError } from "./error.ts"
import { storeFailed } from "./failure.ts"
import { type Database, type Session, sessionIn, sessionsOf } from "./session.ts"

/** The migrations of a program's store, in order. Never change a released entry. */
const migrations: ReadonlyArray<{
  readonly name: string
  readonly statements: (dialect: Dialect) => ReadonlyArray<string>
}> = [
  { name: "0001-events", statements: eventTables },
  { name: "0002-actions", statements: actionStatements },
]

/** An arbitrary advisory lock key that other programs are unlikely to use. */
export const MIGRATING = 7_042_651_932

class TooNew extends Error {}

/** Runs the missing migrations, and returns whether the tables are new. */
const migrate = async (session: Session, dialect: Dialect): Promise<boolean> => {
  if (dialect.database === "postgres") await session.all(`select pg_advisory_xact_lock(${MIGRATING})`)
  await session.run(
    `create table if not exists blockwatcher_migrations (name ${dialect.text} not null primary key, executed_at bigint not null)`,
  )
  const rows = await session.all<{ readonly name: string }>("select name from blockwatcher_migrations order by name")
  const executed = new Set(rows.map(({ name }) => name))
  const unrecognised = rows.findLast(({ name }) => !migrations.some((known) => known.name === name))
  if (unrecognised !== undefined) throw new TooNew(unrecognised.name)
  for (const { name, statements } of migrations) {
    if (executed.has(name)) continue
    for (const statement of statements(dialect)) await session.run(statement)
    await session.run("insert into blockwatcher_migrations (name, executed_at) values (?, ?)", [name, Date.now()])
  }
  return executed.size === 0
}

const whileLocked = backoffSchedule(5, 100).pipe(Schedule.upTo({ duration: "10 seconds" }))

/** Creates or migrates the event tables in a program's database. A lock serialises processes that start together. */
export const createEventTables = Effect.fnUntraced(function* (
  store: string,
  orm: MikroORM,
): Effect.fn.Return<{ readonly database: Database; readonly created: boolean }, EventTablesError, Scope.Scope> {
  const driver = orm.em.getDriver().constructor.name
  const database = driver === "PostgreSqlDriver" ? "postgres" : /sqlite/i.test(driver) ? "sqlite" : undefined
  if (database === undefined) {
    return yield* new EventStoreUnusable({
      store,
      reason: `its MikroORM has the driver ${driver}`,
      advice: "Use the driver of @mikro-orm/sqlite or @mikro-orm/postgresql.",
    })
  }
  const caller = yield* CallersTransaction
  const isInCallers = holdsConnection(caller, { orm, database })
  const migrateAlone = () => sessionsOf(orm, database).begin((session) => migrate(session, dialects[database]))
  const created = yield* Effect.tryPromise({
    try: () => (isInCallers ? migrate(sessionIn(caller!, database), dialects[database]) : migrateAlone()),
    catch: (cause) =>
      cause instanceof TooNew
        ? new EventStoreUnusable({
            store,
            reason: `it was written by a newer version: it holds migration '${cause.message}', this version knows those up to '${migrations.at(-1)!.name}'`,
            advice: "Start the newer version, or restore a backup made before the upgrade.",
          })
        : eventTablesExist(cause)
          ? new EventStoreUnusable({
              store,
              reason: "its database is also the runtime's",
              advice: SHARED_DATABASE_ADVICE,
              cause,
            })
          : storeFailed(store, "create its tables", cause),
  }).pipe(
    Effect.retry({
      while: (error) => error._tag === "StoreFailed" && error.failure === "locked",
      schedule: whileLocked,
    }),
    Effect.uninterruptible,
  )
  // The caller's transaction may still roll back.
  if (isInCallers) yield* whenConnectionIsFree({ orm, database }, Effect.promise(migrateAlone))
  return { database, created }
})
