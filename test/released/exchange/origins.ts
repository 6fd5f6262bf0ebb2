/* The four ways in which an operator can come to today's code with the exchange of a release. */
import { readFileSync } from "node:fs"
import { Effect } from "effect"
import { nameIn } from "../../support/postgres.ts"
import { sharedPostgres } from "../../support/shared-postgres.ts"
import { wait } from "../../support/wait.ts"
import { runCommand, TODAY } from "../command.ts"
import { recorded, type Release } from "../releases.ts"
import { restorePostgres } from "../tables.ts"
import { unpackToFile } from "../unpack.ts"
import { DATES, variablesFor } from "./services.ts"
import type { Recording } from "./steps.ts"

const opened = (database: string) => ({ database, variables: variablesFor(database, DATES.upgrade) })

/** Restores a backup after the loss of blockwatcher's tables, which starts a new generation. */
const restored = Effect.fnUntraced(function* (backup: string, database: string) {
  const origin = opened(database)
  yield* runCommand(TODAY, ["restore", backup], origin.variables, 0)
  return origin
})

const sqliteFile = (release: Release) => Effect.map(unpackToFile(release, "exchange-sqlite.db"), opened)

/** A backup of SQLite also holds the program's tables. */
const sqliteBackup = (release: Release) =>
  Effect.flatMap(unpackToFile(release, "exchange-sqlite.backup"), (backup) => restored(backup, `${backup}.db`))

const postgresDump = Effect.fnUntraced(function* (release: Release) {
  return opened(yield* restorePostgres(yield* sharedPostgres, release, "exchange-postgres"))
})

/** A backup of PostgreSQL lacks the program's tables, so they come from the dump. */
const postgresBackup = Effect.fnUntraced(function* (release: Release) {
  const server = yield* sharedPostgres
  const { database } = yield* postgresDump(release)
  yield* wait(() => server.execute(nameIn(database), "drop schema blockwatcher cascade"))
  return yield* restored(yield* unpackToFile(release, "exchange-postgres.backup"), database)
})

export const ORIGINS = [
  { name: "SQLite file", engine: "SQLite", isRestored: false, open: sqliteFile },
  { name: "backup of SQLite", engine: "SQLite", isRestored: true, open: sqliteBackup },
  { name: "PostgreSQL dump", engine: "PostgreSQL", isRestored: false, open: postgresDump },
  { name: "backup of PostgreSQL", engine: "PostgreSQL", isRestored: true, open: postgresBackup },
] as const

export const recordingOf = (release: Release, engine: "SQLite" | "PostgreSQL"): Recording =>
  JSON.parse(readFileSync(recorded(release, `exchange-${engine === "SQLite" ? "sqlite" : "postgres"}.json`), "utf8"))
