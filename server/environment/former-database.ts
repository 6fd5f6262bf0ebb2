import { Config, Effect, Result } from "effect"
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

/**
 * The database that 0.7.0 opened, which ignored DATABASE_URL_FILE, if it holds definitions and so stays in use.
 * Otherwise an upgrade would lose its checkpoints, and with them the payments that came meanwhile.
 */
export const formerDatabase = Effect.fnUntraced(function* (
  problems: Array<string>,
  ignored: Map<string, string>,
  byDefault: Database,
) {
  const plain = yield* Config.withDefault(Config.String(PLAIN), "")
  const path = yield* Config.withDefault(Config.String(FILE), "")
  const former = plain === "" ? byDefault : Result.getOrNull(parseDatabase(plain))
  if (path === "" || former === null || former.kind === "memory") return null
  const formerUrl = former.kind === "sqlite" ? `sqlite:${former.path}` : plain
  if (Result.getOrNull(readSecretFile(path)) === formerUrl) return null
  const { name, hasDefinitions } = yield* loadMaintenance(former)
  const leave = former.kind === "sqlite" ? `rename ${name}` : `unset ${PLAIN}`
  const isInUse = yield* Effect.result(hasDefinitions)
  if (Result.isFailure(isInUse))
    problems.push(
      `${FILE} is set, but ${name} may hold your definitions. If it does not, ${leave}: ${isInUse.failure.message}`,
    )
  if (!Result.getOrNull(isInUse)) return null
  const move = `stop the server, run "blockwatcher backup FILE", ${leave}, and run "blockwatcher restore --move FILE"`
  ignored.set(
    FILE,
    `${FILE} is ignored, because ${name} holds definitions. If you do not need them, ${leave}. To move them, ${move}`,
  )
  return former
})
