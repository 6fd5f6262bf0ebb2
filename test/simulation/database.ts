import { randomUUID } from "node:crypto"
import { mkdtemp, rm } from "node:fs/promises"
import { join } from "node:path"
import { Effect, Redacted, type Scope } from "effect"
import { layerPostgres, layerSqlite } from "../../core/index.ts"
import type { Database as Maintenance } from "../../core/storage/backup/database.ts"
import { postgresDatabase } from "../../core/storage/backup/postgres.ts"
import { useFile } from "../../core/storage/backup/sqlite-file.ts"
import { sqliteDatabase } from "../../core/storage/backup/sqlite.ts"
import type { Postgres } from "../support/postgres.ts"
import { fastestFolder } from "../support/temporary-files.ts"

/** A simulation's database. */
export interface Database {
  /** Opens a new connection. */
  readonly open: () => ReturnType<typeof layerSqlite>
  readonly maintenance: Maintenance
  /** The folder for its backups. */
  readonly folder: string
  /** The file of an SQLite database. */
  readonly path?: string
}

const FOLDER = fastestFolder()

/** An empty database that lasts as long as the scope: on the server, or else in an SQLite file. */
export const temporaryDatabase = Effect.fnUntraced(function* (
  server: Postgres | undefined,
): Effect.fn.Return<Database, never, Scope.Scope> {
  const folder = yield* Effect.acquireRelease(
    Effect.promise(() => mkdtemp(join(FOLDER, "blockwatcher-simulation-"))),
    (made) => Effect.promise(() => rm(made, { recursive: true, force: true })),
  )
  if (server === undefined) {
    const path = join(folder, "rows.db")
    return { open: () => layerSqlite({ path }), maintenance: sqliteDatabase(path), folder, path }
  }
  const name = randomUUID()
  const url = yield* Effect.acquireRelease(
    Effect.promise(() => server.database(name)),
    () => Effect.promise(() => server.execute("postgres", `drop database "${name}" with (force)`)),
  )
  return { open: () => layerPostgres({ url }), maintenance: postgresDatabase(Redacted.make(url)), folder }
})

/** Gives an SQLite database a mutant's trigger, unless it has it already. */
export const addTrigger = Effect.fnUntraced(function* ({ path }: Database, trigger: string) {
  if (path === undefined) return yield* Effect.die("this mutant needs SQLite")
  const { native } = yield* useFile(path)
  native.exec(`CREATE TRIGGER IF NOT EXISTS mutant ${trigger}`)
}, Effect.scoped)
