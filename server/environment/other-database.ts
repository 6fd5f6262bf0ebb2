import { Config, Effect, Equal, Result } from "effect"
import { readSecretFile } from "./secret-file.ts"
import { type Database, parseDatabase } from "./values.ts"
import { loadPostgresBackups, loadSqliteBackups } from "../../core/storage/for-server.ts"

const PLAIN = "BLOCKWATCHER_DATABASE_URL"
const FILE = `${PLAIN}_FILE`

/** The maintenance operations of a database. Its driver is loaded lazily to keep --help fast. */
export const loadMaintenance = (database: Exclude<Database, { kind: "memory" }>) =>
  Effect.promise(async () =>
    database.kind === "sqlite"
      ? (await loadSqliteBackups()).sqliteDatabase(database.path)
      : (await loadPostgresBackups()).postgresDatabase(database.url),
  )

/** The database that the file of DATABASE_URL_FILE names, or null if the file is unreadable or invalid. */
const databaseIn = (path: string): Database | null =>
  Result.getOrNull(Result.flatMap(readSecretFile(path), parseDatabase))

/**
 * Says why DATABASE_URL_FILE must not be obeyed: another database is used without it, and may hold definitions. Null if
 * there is no such problem. Leaving that database would lose its checkpoints, and with them the payments that come
 * meanwhile. If both hold definitions, nothing tells which is stale, because one start without the variable seeds the
 * wrong one.
 */
export const otherDatabaseProblem = Effect.fnUntraced(function* (byDefault: Database) {
  const plain = yield* Config.withDefault(Config.String(PLAIN), "")
  const path = yield* Config.withDefault(Config.String(FILE), "")
  const other = plain === "" ? byDefault : Result.getOrNull(parseDatabase(plain))
  if (path === "" || other === null || other.kind === "memory") return null
  const named = databaseIn(path)
  // A bad file is refused where the variable is read.
  if (named === null || Equal.equals(named, other)) return null

  const { name, placeOfDefinitions } = yield* loadMaintenance(other)
  const leave = other.kind === "sqlite" ? `rename ${name} (and its -wal file, if any)` : `unset ${PLAIN}`
  const otherPlace = yield* Effect.result(placeOfDefinitions)
  if (Result.isFailure(otherPlace))
    return `${FILE} is set, but ${name} may hold your definitions. If it does not, ${leave}: ${otherPlace.failure.message}`
  if (otherPlace.success === null) return null

  const ofFile =
    named.kind === "memory"
      ? { name: "memory:", placeOfDefinitions: Effect.succeed(null) }
      : yield* loadMaintenance(named)
  const namedPlace = yield* Effect.result(ofFile.placeOfDefinitions)
  const choice = `To use ${ofFile.name}, ${leave}. To use ${name}, unset ${FILE}`
  if (Result.isFailure(namedPlace))
    return `${name} holds definitions, but may be stale, and the database of ${FILE} cannot be read. ${choice}. The cause: ${namedPlace.failure.message}`
  if (namedPlace.success === otherPlace.success) return null
  if (namedPlace.success !== null)
    return `both ${ofFile.name}, which ${FILE} names, and ${name}, which is used without it, hold definitions, and either may be stale. ${choice}. Neither step deletes anything`
  const move = `run "blockwatcher backup FILE" without that variable, ${leave}, and run "blockwatcher restore --move FILE" with it`
  return `${ofFile.name}, which ${FILE} names, has no definitions, but ${name}, which is used without it, has. ${choice}. To move the data, ${move}`
})
