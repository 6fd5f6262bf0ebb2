/* The locks with which tests keep those of other processes out of a database. Each ends with its process, however that ends. */
import { existsSync, realpathSync } from "node:fs"
import type { MikroORM } from "@mikro-orm/core"
import { Effect, type Redacted, type Scope } from "effect"
import type { Client, ClientConfig } from "pg"
import { errorText } from "../base/error-text.ts"
import { codeOf } from "../storage/error.ts"
import { connectFile } from "../storage/sqlite/connect.ts"
import { testFailed, type TestFailed } from "./failure.ts"

export interface DatabaseLock {
  /** Identifies the database within this process. */
  readonly key: unknown
  /** Waits for the lock, and holds it until the scope closes. */
  readonly take: Effect.Effect<void, unknown, Scope.Scope>
}

/** How often a waiting test asks for its turn. */
export const POLL = "20 millis"

/** An arbitrary class of advisory locks that other programs are unlikely to use. */
const TESTING = 704_265_193

const IDENTIFY = `select hashtext(coalesce(current_schema(), '')) as schema,
  concat_ws(' ', extract(epoch from pg_postmaster_start_time()), current_database(), current_schema()) as "key"`

interface Identity {
  readonly key: string
  readonly schema: number
}

type Connect = Effect.Effect<Client, unknown, Scope.Scope>

const attempt = <A>(work: () => Promise<A>): Effect.Effect<A, TestFailed> =>
  Effect.tryPromise({
    try: work,
    catch: (error) => testFailed(`the test cannot lock its database against other tests: ${errorText(error)}`),
  })

const connected = (make: () => Client): Connect =>
  Effect.acquireRelease(
    Effect.sync(() => make().on("error", () => {})),
    (client) => Effect.promise(() => client.end()),
  ).pipe(Effect.tap((client) => attempt(() => client.connect())))

/** The lock belongs to a transaction, because a pooler would keep that of a session after the test. */
const postgresLock = ({ key, schema }: Identity, connect: Connect): DatabaseLock => {
  const statements = `begin isolation level read committed;
    select set_config(name, '0', true) from pg_settings
      where name in ('lock_timeout', 'statement_timeout', 'transaction_timeout', 'idle_in_transaction_session_timeout');
    select pg_advisory_xact_lock(${TESTING}, ${schema})`
  return { key, take: Effect.flatMap(connect, (client) => Effect.asVoid(attempt(() => client.query(statements)))) }
}

/** Locks an empty file beside the database, whose own lock the test needs for its writes. */
const lockFile = Effect.fnUntraced(function* (path: string) {
  const { native } = yield* Effect.acquireRelease(
    attempt(() => connectFile(`${path}-test-lock`, { timeout: 0 })),
    ({ orm }) => Effect.promise(() => orm.close()),
  )
  const tryLock = attempt(async () => {
    try {
      native.exec("PRAGMA journal_mode = MEMORY; BEGIN IMMEDIATE")
      return true
    } catch (error) {
      if (codeOf(error) === "SQLITE_BUSY") return false
      throw error
    }
  })
  // The first try waits too, so that a file's next test does not overtake one that is waiting.
  yield* Effect.repeat(Effect.delay(tryLock, POLL), { until: (isTaken) => isTaken })
})

/** The lock of the schema that a PostgreSQL URL names. */
export const lockOfUrl = Effect.fnUntraced(function* (url: Redacted.Redacted) {
  // The driver is slow to load.
  const { openEndpoint } = yield* Effect.promise(() => import("../storage/postgres/endpoint.ts"))
  const connect = Effect.flatMap(openEndpoint(url), (endpoint) => connected(() => new endpoint.Client({})))
  const identify = Effect.flatMap(connect, (client) => attempt(() => client.query<Identity>(IDENTIFY)))
  return postgresLock((yield* Effect.scoped(identify)).rows[0]!, connect)
})

/** The lock of an ORM's database. It takes no connection from the pool, which may have only one. */
export const lockOfOrm = Effect.fnUntraced(function* (orm: MikroORM): Effect.fn.Return<DatabaseLock, TestFailed> {
  const connection = orm.em.getConnection()
  yield* attempt(() => connection.ensureConnection())
  if (orm.em.getDriver().constructor.name !== "PostgreSqlDriver") {
    const name = orm.config.get("dbName") ?? ""
    if (!existsSync(name)) return { key: orm, take: Effect.void }
    const path = realpathSync(name)
    return { key: path, take: lockFile(path) }
  }
  const [identity] = (yield* attempt(() => connection.execute(IDENTIFY))) as Array<Identity>
  const pool = (yield* attempt(() => connection.getNativeClient())) as { Client: typeof Client; options: ClientConfig }
  // A spread leaves out the password, which the pool hides.
  const options = { ...pool.options, password: pool.options.password, query_timeout: 0 }
  return postgresLock(
    identity!,
    connected(() => new pool.Client(options)),
  )
})
