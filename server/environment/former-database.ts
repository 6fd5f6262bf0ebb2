import { Config, Effect, Equal, Result } from "effect"
import { readSecretFile } from "./secret-file.ts"
import { type Database, parseDatabase } from "./values.ts"

const PLAIN = "BLOCKWATCHER_DATABASE_URL"
const FILE = `${PLAIN}_FILE`

/** The maintenance operations of a database. Its driver is loaded lazily to keep --help fast. */
export const loadMaintenance = (database: Exclude<Database, { kind: "memory" }>) =>
  Effect.promise(async () =>
    database.kind === "sqlite"
      ? (await import("../../core/storage/backup/sqlite.ts")).sqliteDatabase(database.path)
      : (await import("../../core/storage/backup/postgres.ts")).postgresDatabase(database.url),
  )

/** The database that the file of DATABASE_URL_FILE names, or null if the file is unreadable or invalid. */
const databaseIn = (path: string): Database | null =>
  Result.getOrNull(Result.flatMap(readSecretFile(path), parseDatabase))

/**
 * The database that is used without DATABASE_URL_FILE, if it alone holds definitions and so stays in use. 0.7.0 ignored
 * that variable, and an upgrade would otherwise lose its checkpoints, and with them the payments that came meanwhile.
 *
 * It adds a problem if both databases may hold definitions. One start without the variable is enough to seed the
 * wrong one, and nothing tells which of the two is stale.
 */
export const formerDatabase = Effect.fnUntraced(function* (
  problems: Array<string>,
  ignored: Map<string, string>,
  byDefault: Database,
) {
  const refuse = (problem: string) => {
    problems.push(problem)
    return null
  }
  const plain = yield* Config.withDefault(Config.String(PLAIN), "")
  const path = yield* Config.withDefault(Config.String(FILE), "")
  const former = plain === "" ? byDefault : Result.getOrNull(parseDatabase(plain))
  if (path === "" || former === null || former.kind === "memory") return null
  const named = databaseIn(path)
  // A bad file is refused where the variable is read.
  if (named === null || Equal.equals(named, former)) return null

  const { name, placeOfDefinitions } = yield* loadMaintenance(former)
  const leave = former.kind === "sqlite" ? `rename ${name} (and its -wal file, if any)` : `unset ${PLAIN}`
  const formerPlace = yield* Effect.result(placeOfDefinitions)
  if (Result.isFailure(formerPlace))
    return refuse(
      `${FILE} is set, but ${name} may hold your definitions. If it does not, ${leave}: ${formerPlace.failure.message}`,
    )
  if (formerPlace.success === null) return null

  if (named.kind !== "memory") {
    const other = yield* loadMaintenance(named)
    const namedPlace = yield* Effect.result(other.placeOfDefinitions)
    const choice = `To use ${other.name}, ${leave}. To use ${name}, unset ${FILE}`
    if (Result.isFailure(namedPlace))
      return refuse(
        `${name} holds definitions, but may be stale, and the database of ${FILE} cannot be read. ${choice}. The cause: ${namedPlace.failure.message}`,
      )
    if (namedPlace.success === formerPlace.success) return null
    if (namedPlace.success !== null)
      return refuse(
        `both ${other.name}, which ${FILE} names, and ${name}, which is used without it, hold definitions, and either may be stale. ${choice}. Neither step deletes anything`,
      )
  }
  const move = `stop the server, run "blockwatcher backup FILE", ${leave}, and run "blockwatcher restore --move FILE"`
  ignored.set(
    FILE,
    `${FILE} is ignored, because ${name} holds definitions, and the file's database has none. If you do not need them, ${leave}. To move them, ${move}`,
  )
  return former
})
