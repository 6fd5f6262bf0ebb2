import type { MikroORM } from "@mikro-orm/core"
import { Effect, Schedule, type Scope } from "effect"
import { backoffSchedule } from "../../base/backoff.ts"
import { eventTables, eventTablesExist, SHARED_DATABASE_ADVICE } from "../../storage/event-tables.ts"
import { actionStatements } from "../../storage/migrations/0007-rules/index.ts"
import { KEEP_ROW_KEYS, repeatColumns } from "../../storage/migrations/0033-repeats.ts"
import { type Dialect, dialects } from "../../storage/migrations/dialect.ts"
import {
  ANNOUNCEMENTS,
  type IsAlive,
  refusalFor,
  type SignOfLife,
  signsInAnnouncements,
  withoutOlderServers,
} from "../../storage/migrations/older-servers.ts"
import { REVOKE_ON_EVENT_TABLES } from "../../storage/postgres/web-roles.ts"
import { CallersTransaction, holdsConnection, whenConnectionIsFree } from "./callers-transaction.ts"
import { EventStoreUnusable, type EventTablesError } from "./error.ts"
import { storeFailed } from "./failure.ts"
import { type Database, type Session, type Sessions, sessionIn, sessionsOf } from "./session.ts"

/** The migrations of a program's store, in order. Never change a released entry. */
const migrations: ReadonlyArray<{
  readonly name: string
  readonly statements: (dialect: Dialect) => ReadonlyArray<string>
}> = [
  { name: "0001-events", statements: eventTables },
  { name: "0002-actions", statements: actionStatements },
  // It also keeps 0.12.0 and earlier releases from opening the store.
  { name: "0003-lockout", statements: (dialect) => [...repeatColumns(dialect), KEEP_ROW_KEYS] },
]

/** An arbitrary advisory lock key that other programs are unlikely to use. */
export const MIGRATING = 7_042_651_932

/** The statement that gives the role the rights that an upgrade needs. It returns no row if the role has them. */
const MISSING_GRANTS = `select format('grant insert on %1$I.blockwatcher_migrations to %2$I; '
    'grant select on %1$I.blockwatcher_known_actions to %2$I;', current_schema(), current_user) as statement
  where not has_table_privilege('blockwatcher_migrations', 'insert')
    or not has_table_privilege(to_regclass('blockwatcher_known_actions'), 'select')`

const HAS_COLUMN: Readonly<Record<Database, string>> = {
  sqlite: "select 1 as found from pragma_table_info(?) where name = ?",
  postgres: "select 1 as found from pg_attribute where attrelid = to_regclass(?) and attname = ?",
}

const ADDS_COLUMN = /^alter table (\w+) add column (\w+)/

/** Whether a statement adds a column that exists, because the tables' owner has added it, or the program has gone back. */
const isDone = async (session: Session, statement: string): Promise<boolean> => {
  const [, table, column] = ADDS_COLUMN.exec(statement) ?? []
  return table !== undefined && (await session.all(HAS_COLUMN[session.database], [table, column!])).length > 0
}

/** The schema of a table that the role does not own, and so cannot alter. */
const SCHEMA_OF_FOREIGN = `select cast(cast(relnamespace as regnamespace) as text) as name from pg_class
  where oid = to_regclass(?) and not pg_has_role(relowner, 'usage')`

/** Refuses an upgrade under a role that may use the tables, but cannot look for older processes or run `statements`. */
const checkRights = async (store: string, session: Session, statements: ReadonlyArray<string>): Promise<void> => {
  if (session.database !== "postgres") return
  const missing = (await session.all<{ readonly statement: string }>(MISSING_GRANTS)).map(({ statement }) => statement)
  for (const statement of statements) {
    const table = ADDS_COLUMN.exec(statement)?.[1]
    if (table === undefined || (await isDone(session, statement))) continue
    const [schema] = await session.all<{ readonly name: string }>(SCHEMA_OF_FOREIGN, [table])
    if (schema !== undefined) missing.push(`${statement.replace(table, () => `${schema.name}.${table}`)};`)
  }
  if (missing.length === 0) return
  throw new EventStoreUnusable({
    store,
    reason: "its tables need an upgrade, for which its role lacks a permission",
    advice: `Nothing was changed in it. Run as the owner of the tables: ${missing.join(" ")}`,
  })
}

/** What shows that processes use this store, which has had the migrations `executed`. */
const signsOfLife = async (session: Session, executed: ReadonlySet<string>): Promise<ReadonlyArray<SignOfLife>> => {
  if (!executed.has("0002-actions")) return []
  const rows = await session.all<{ action: string; type: string; known_until: number | string }>(ANNOUNCEMENTS)
  return signsInAnnouncements(rows.map(({ action, type, known_until }) => [action, type, known_until]))
}

/**
 * Runs the missing migrations, unless there are signs that an older process uses the tables. Returns those signs, and
 * whether the tables are new.
 */
const migrate = async (store: string, session: Session, isAlive: IsAlive) => {
  const dialect = dialects[session.database]
  if (dialect.database === "postgres") await session.all(`select pg_advisory_xact_lock(${MIGRATING})`)
  await session.run(
    `create table if not exists blockwatcher_migrations (name ${dialect.text} not null primary key, executed_at bigint not null)`,
  )
  const rows = await session.all<{ readonly name: string }>("select name from blockwatcher_migrations order by name")
  const executed = new Set(rows.map(({ name }) => name))
  const unrecognised = rows.findLast(({ name }) => !migrations.some((known) => known.name === name))
  if (unrecognised !== undefined) {
    throw new EventStoreUnusable({
      store,
      reason: `it was written by a newer version: it holds migration '${unrecognised.name}', this version knows those up to '${migrations.at(-1)!.name}'`,
      advice: "Start the newer version, or restore a backup made before the upgrade.",
    })
  }
  const isUpgrade = executed.size > 0 && executed.size < migrations.length
  const pending = migrations.filter(({ name }) => !executed.has(name))
  if (isUpgrade) {
    await checkRights(
      store,
      session,
      pending.flatMap(({ statements }) => statements(dialect)),
    )
    const signs = (await signsOfLife(session, executed)).filter(isAlive)
    if (signs.length > 0) return { signs, created: false }
  }
  for (const { name, statements } of pending) {
    for (const statement of statements(dialect)) if (!(await isDone(session, statement))) await session.run(statement)
    await session.run("insert into blockwatcher_migrations (name, executed_at) values (?, ?)", [name, Date.now()])
  }
  if (dialect.database === "postgres") await session.run(REVOKE_ON_EVENT_TABLES)
  return { signs: [], created: executed.size === 0 }
}

const migrationFailed = (store: string, cause: unknown): EventTablesError => {
  if (cause instanceof EventStoreUnusable) return cause
  if (!eventTablesExist(cause)) return storeFailed(store, "create its tables", cause)
  const reason = "its database is also the runtime's"
  return new EventStoreUnusable({ store, reason, advice: SHARED_DATABASE_ADVICE, cause })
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
  const attempt = (inTransaction: Sessions["begin"], isAlive: IsAlive) =>
    Effect.tryPromise({
      try: () => inTransaction((session) => migrate(store, session, isAlive)),
      catch: (cause) => migrationFailed(store, cause),
    }).pipe(
      Effect.retry({
        while: (error) => error._tag === "StoreFailed" && error.failure === "locked",
        schedule: whileLocked,
      }),
      Effect.uninterruptible,
    )
  const refuse = (sign: SignOfLife) => new EventStoreUnusable({ store, ...refusalFor(sign) })
  const migrateAlone = withoutOlderServers(
    `event store ${store}`,
    (isAlive) => attempt(sessionsOf(orm, database).begin, isAlive),
    refuse,
  )
  const caller = yield* CallersTransaction
  if (!holdsConnection(caller, { orm, database })) return { database, created: (yield* migrateAlone).created }

  const { signs, created } = yield* attempt(
    (work) => work(sessionIn(caller!, database)),
    () => true,
  )
  // No renewal can be seen from within the caller's transaction, so waiting would prove nothing.
  if (signs[0] !== undefined) return yield* refuse(signs[0])
  // The caller's transaction may still roll back.
  yield* whenConnectionIsFree({ orm, database }, migrateAlone)
  return { database, created }
})
