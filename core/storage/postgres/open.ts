import { Migrator } from "@mikro-orm/migrations"
import { MikroORM } from "@mikro-orm/postgresql"
import { type Context, Effect, Redacted, type Scope } from "effect"
import { keepBeforeUpgrade } from "../backup/postgres-client.ts"
import { managedEntities } from "../entities/index.ts"
import { assignDatabaseId } from "../generation.ts"
import { migrations, needsUpgrade, tooNew, unknownMigration } from "../migrations/index.ts"
import { type Attempted, type IsAlive, refusalFor, withoutOlderServers } from "../migrations/older-servers.ts"
import { logUpgrade } from "../migrations/progress.ts"
import { DatabaseTooNew, DatabaseUnusable, type OpenError } from "../open-error.ts"
import { CONTEXT_NAME } from "../orm.ts"
import { databaseName, shownAddress } from "./address.ts"
import { closeOrm } from "./orm.ts"
import { type Endpoint, openEndpoint } from "./endpoint.ts"
import type { NativeClient, NativePool } from "./native.ts"
import { inSchema } from "./schema.ts"
import { clientOptions, type ClientUse, type OnConnect } from "./session.ts"
import { signsOfLife } from "./signs-of-life.ts"
import { OWN_SCHEMA_ADVICE, unusable } from "./unusable.ts"
import { REVOKE_ON_ALL_TABLES } from "./web-roles.ts"

export interface Opened {
  readonly orm: MikroORM
  readonly pool: NativePool
  readonly url: Redacted.Redacted
  readonly schema: string
}

/** An arbitrary advisory lock key that other programs are unlikely to use. */
export const MIGRATING = 7_042_651_931

export const connect = (
  { url, schema, Client }: Endpoint,
  use: ClientUse,
  onConnect?: OnConnect,
): Effect.Effect<Opened, DatabaseUnusable, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.tryPromise({
      try: async () => {
        const orm = await MikroORM.init({
          contextName: CONTEXT_NAME,
          // Migrations are plain SQL, so they skip the discovery of entities.
          entities: use === "migrations" ? [] : managedEntities,
          discovery: { warnWhenNoEntities: false },
          dbName: databaseName(Redacted.value(url)),
          driverOptions: { ...clientOptions(use, onConnect), Client },
          extensions: [Migrator],
          migrations: { migrationsList: migrations, snapshot: false, silent: true, disableForeignKeys: false },
          logger: () => {},
        })
        inSchema(orm, schema)
        return { orm, url, schema, pool: (await orm.em.getConnection().getNativeClient()) as unknown as NativePool }
      },
      catch: (cause) => unusable(Redacted.value(url), cause),
    }),
    ({ orm }) => closeOrm(orm),
    { interruptible: true },
  )

/**
 * Migrates the tables, unless there are signs that an older server uses them, which it then returns. A lock serialises
 * processes that start together.
 */
const migrate = async (
  { orm, pool, url }: Opened,
  context: Context.Context<never>,
  isAlive: IsAlive,
): Promise<Attempted> => {
  const database = shownAddress(Redacted.value(url))
  const lockHolder = await pool.connect()
  try {
    await lockHolder.query({ text: "SELECT pg_advisory_lock($1)", values: [MIGRATING] })
    const executed = (await orm.migrator.getExecuted()).map(({ name }) => name)
    const found = unknownMigration(executed)
    if (found !== undefined && !executed.includes(migrations[0]!.name)) {
      const reason = 'the table "mikro_orm_migrations" already exists'
      throw new DatabaseUnusable({ database, reason, advice: OWN_SCHEMA_ADVICE })
    }
    if (found !== undefined) throw tooNew(database, found)
    const isUpgrade = needsUpgrade(executed)
    const signs = isUpgrade ? (await signsOfLife(lockHolder, executed)).filter(isAlive) : []
    if (signs.length > 0) return { signs }
    const logEnd = isUpgrade ? logUpgrade(context, database, orm.migrator, executed) : undefined
    if (isUpgrade) await keepBeforeUpgrade(lockHolder)
    await orm.migrator.up()
    await lockHolder.query({ text: REVOKE_ON_ALL_TABLES })
    await lockHolder.query({ text: assignDatabaseId() })
    logEnd?.()
    return { signs: [] }
  } finally {
    // Closing the connection releases the lock.
    lockHolder.release(true)
  }
}

/**
 * Migrates over separate connections without timeouts, because altering large tables can take long. An interrupt
 * destroys them, so that an unresponsive server cannot keep the program from exiting.
 */
const migrated = Effect.fnUntraced(function* (endpoint: Endpoint) {
  const { url } = endpoint
  const database = shownAddress(Redacted.value(url))
  const context = yield* Effect.context<never>()
  const clients = new Set<NativeClient>()
  let isGivenUp = false
  const takeNote: OnConnect = (client) => {
    clients.add(client)
    if (isGivenUp) client.connection.stream.destroy()
  }
  yield* connect(endpoint, "migrations", takeNote).pipe(
    Effect.flatMap((opened) =>
      withoutOlderServers(
        database,
        (isAlive) =>
          Effect.tryPromise({
            try: () => migrate(opened, context, isAlive),
            catch: (cause) =>
              cause instanceof DatabaseTooNew || cause instanceof DatabaseUnusable
                ? cause
                : unusable(Redacted.value(url), cause),
          }),
        (renewed) => new DatabaseUnusable({ database, ...refusalFor(renewed) }),
      ),
    ),
    Effect.onInterrupt(() =>
      Effect.sync(() => {
        isGivenUp = true
        for (const { connection } of clients) connection.stream.destroy()
      }),
    ),
  )
}, Effect.scoped)

/** Connects, creates or migrates the tables, and returns a connection pool. */
export const open = Effect.fn("Storage.open")(function* (
  url: Redacted.Redacted,
  onConnect?: OnConnect,
): Effect.fn.Return<Opened, OpenError, Scope.Scope> {
  const endpoint = yield* openEndpoint(url)
  yield* migrated(endpoint)
  return yield* connect(endpoint, "rows", onConnect)
})
