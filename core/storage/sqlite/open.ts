import { Effect, type Scope } from "effect"
import { closeSync, existsSync, openSync } from "node:fs"
import { mkdir } from "node:fs/promises"
import { dirname } from "node:path"
import { codeOf } from "../error.ts"
import { assignDatabaseId } from "../generation.ts"
import { migrations, needsUpgrade, tooNew, unknownMigration } from "../migrations/index.ts"
import {
  ANNOUNCEMENTS,
  currentLeases,
  FIRST_WITH_ANNOUNCEMENTS,
  type IsAlive,
  type KnownActionRow,
  type LeaseRow,
  refusalFor,
  signsIn,
  signsInAnnouncements,
  withoutOlderServers,
} from "../migrations/older-servers.ts"
import { logUpgrade } from "../migrations/progress.ts"
import { eventTablesExist, SHARED_DATABASE_ADVICE } from "../event-tables.ts"
import { DatabaseUnusable, type OpenError } from "../open-error.ts"
import { connectFile, type Opened } from "./connect.ts"
import { classify, Locked, reasonOf, whileLocked } from "./error.ts"
import { forgettingMigratorEntities } from "./migrator-entities.ts"
import { type Native, rows } from "./native.ts"
import { createTables, isEmpty } from "./template.ts"

/** The size to which the write-ahead log shrinks after a long read, such as a backup, has made it grow. */
const WAL_BYTES = 8 * 2 ** 20

/**
 * The size of the page cache, which is enough for the pages that commits keep using. A larger cache slows them down:
 * after a split has renumbered pages, SQLite walks the whole cache at the commit. The operating system caches the other
 * pages.
 */
const CACHE_KIB = 8192

const advise = (code: string): string => {
  if (code.startsWith("SQLITE_NOTADB") || code.startsWith("SQLITE_CORRUPT")) {
    return "The file is not an SQLite database or is damaged: name another file, or restore a backup."
  }
  if (code.startsWith("SQLITE_READONLY")) {
    return "Make the file and its folder writable for this user, or name another file."
  }
  if (code.startsWith("SQLITE_BUSY") || code.startsWith("SQLITE_LOCKED")) {
    return "Another process holds the file: stop it, or name another file."
  }
  if (code.startsWith("SQLITE_FULL") || code.startsWith("SQLITE_IOERR")) {
    return "Check the disk: it is full or failing."
  }
  if (code === "SQLITE_ERROR") return "If another application uses this file, give blockwatcher a file of its own."
  return "Check that the path is a file in a folder that this user may write to."
}

const unusable = (database: string, cause: unknown): DatabaseUnusable =>
  new DatabaseUnusable({
    database,
    reason: reasonOf(cause),
    advice: eventTablesExist(cause) ? SHARED_DATABASE_ADVICE : advise(codeOf(cause)),
    cause,
  })

/**
 * Creates a missing file and its folder. Definitions can hold secrets, so only the owner can read the file. SQLite
 * gives its logs the same mode.
 */
const createFile = (path: string): Effect.Effect<void, DatabaseUnusable> =>
  path === ":memory:"
    ? Effect.void
    : Effect.tryPromise({
        try: async () => {
          await mkdir(dirname(path), { recursive: true })
          // In one step: closing the file would release the locks of a connection that this process opened meanwhile.
          if (!existsSync(path)) closeSync(openSync(path, "a", 0o600))
        },
        catch: (cause) => unusable(path, cause),
      })

const connect = (path: string): Effect.Effect<Opened, DatabaseUnusable, Scope.Scope> =>
  Effect.acquireRelease(
    Effect.tryPromise({
      // Wait for locks in Effect. The driver's own wait would block the event loop.
      try: () => connectFile(path, { timeout: 0 }),
      catch: (cause) => unusable(path, cause),
    }),
    ({ orm }) => Effect.promise(() => orm.close(true)),
  )

const configure = (native: Native): void => {
  // An existing file needs `blockwatcher vacuum` for this.
  if (rows(native, "PRAGMA page_count").get()![0] === 0) {
    // The setting writes the file's header, which the first commit syncs anyway.
    native.exec("PRAGMA synchronous = OFF; PRAGMA auto_vacuum = INCREMENTAL; PRAGMA synchronous = FULL")
  }
  native.pragma("journal_mode = WAL")
  native.pragma(`journal_size_limit = ${WAL_BYTES}`)
  native.pragma("synchronous = FULL")
  native.pragma("temp_store = MEMORY")
  native.pragma(`cache_size = -${CACHE_KIB}`)
}

const backUp = (path: string): Effect.Effect<void, DatabaseUnusable> =>
  Effect.promise(() => import("../backup/sqlite-file.ts")).pipe(
    Effect.flatMap(({ keepBeforeUpgrade }) => keepBeforeUpgrade(path)),
    Effect.mapError(
      (cause) =>
        new DatabaseUnusable({
          database: path,
          reason: cause.reason,
          advice: "It is not upgraded without a backup.",
          cause,
        }),
    ),
  )

/** What shows that servers use this database, which has had the migrations `executed`. */
const signsOfLife = (native: Native, executed: ReadonlyArray<string>) => {
  const leases = rows<LeaseRow>(native, currentLeases(`${Date.now()}`)).all()
  const announcements = executed.includes(FIRST_WITH_ANNOUNCEMENTS)
    ? rows<KnownActionRow>(native, ANNOUNCEMENTS).all()
    : []
  return [...signsIn(leases), ...signsInAnnouncements(announcements)]
}

/** Migrates the tables, unless there are signs that an older server uses them, which it then returns. */
const migrate = ({ orm, native }: Opened, path: string, isAlive: IsAlive) => {
  const step = <A>(work: () => Promise<A>) =>
    Effect.tryPromise({
      try: work,
      catch: (cause) => {
        const error = classify("open", cause)
        return error instanceof Locked ? error : unusable(path, cause)
      },
    })
  return Effect.gen(function* () {
    const executed = yield* step(async () => {
      configure(native)
      native.exec("BEGIN IMMEDIATE")
      if (isEmpty(native)) await createTables(native, () => orm.migrator.up())
      return (await orm.migrator.getExecuted()).map(({ name }) => name)
    })
    const found = unknownMigration(executed)
    if (found !== undefined) return yield* tooNew(path, found)
    const isUpgrade = needsUpgrade(executed)
    const signs = isUpgrade ? yield* step(async () => signsOfLife(native, executed).filter(isAlive)) : []
    if (signs.length > 0) return { signs }
    const logEnd = isUpgrade ? logUpgrade(yield* Effect.context<never>(), path, orm.migrator, executed) : undefined
    if (isUpgrade) yield* backUp(path)
    yield* step(async () => {
      if (executed.length < migrations.length) await orm.migrator.up()
      native.exec(`${assignDatabaseId()}; COMMIT`)
    })
    logEnd?.()
    return { signs: [] }
  }).pipe(
    Effect.ensuring(Effect.sync(() => void (native.inTransaction && native.exec("ROLLBACK")))),
    forgettingMigratorEntities,
  )
}

/** Opens the database, creates what is missing (folder, file, tables) and brings it up to date. */
export const open = Effect.fn("Storage.open")(function* (
  path: string,
): Effect.fn.Return<Opened, OpenError, Scope.Scope> {
  yield* createFile(path)
  const opened = yield* connect(path)
  // Each step takes many ms without I/O, and a backtest opens a database while networks run.
  yield* Effect.yieldNow
  const attempt = (isAlive: IsAlive) =>
    migrate(opened, path, isAlive).pipe(
      whileLocked("open"),
      Effect.catchTag("StorageError", (cause) =>
        Effect.fail(
          new DatabaseUnusable({ database: path, reason: cause.reason, advice: advise("SQLITE_BUSY"), cause }),
        ),
      ),
      Effect.uninterruptible,
    )
  yield* withoutOlderServers(
    path,
    attempt,
    (renewed) => new DatabaseUnusable({ database: path, ...refusalFor(renewed) }),
  )
  yield* Effect.yieldNow
  return opened
})
