/* The four ways in which an operator can come to today's code with the exchange of 0.12.0. */
import { Effect } from "effect"
import { nameIn } from "../../support/postgres.ts"
import { sharedPostgres } from "../../support/shared-postgres.ts"
import { wait } from "../../support/wait.ts"
import { runCommand, TODAY } from "../command.ts"
import { restorePostgres } from "../tables.ts"
import { unpackToFile } from "../unpack.ts"
import { DATES, variablesFor } from "./services.ts"

const opened = (database: string) => ({ database, variables: variablesFor(database, DATES.upgrade) })

/** Restores a backup after the loss of blockwatcher's tables, which starts a new generation. */
const restored = Effect.fnUntraced(function* (backup: string, database: string) {
  const origin = opened(database)
  yield* runCommand(TODAY, ["restore", backup], origin.variables, 0)
  return origin
})

/** A backup of SQLite also holds the program's tables. */
const sqliteBackup = Effect.flatMap(unpackToFile("0.12.0", "exchange-sqlite.backup"), (backup) =>
  restored(backup, `${backup}.db`),
)

const postgresDump = Effect.flatMap(sharedPostgres, (server) => restorePostgres(server, "0.12.0", "exchange-postgres"))

/** A backup of PostgreSQL lacks the program's tables, so they come from the dump. */
const postgresBackup = Effect.gen(function* () {
  const server = yield* sharedPostgres
  const url = yield* postgresDump
  yield* wait(() => server.execute(nameIn(url), "drop schema blockwatcher cascade"))
  return yield* restored(yield* unpackToFile("0.12.0", "exchange-postgres.backup"), url)
})

export const ORIGINS = [
  { name: "SQLite file", engine: "SQLite", open: Effect.map(unpackToFile("0.12.0", "exchange-sqlite.db"), opened) },
  { name: "backup of SQLite", engine: "SQLite", open: sqliteBackup },
  { name: "PostgreSQL dump", engine: "PostgreSQL", open: Effect.map(postgresDump, opened) },
  { name: "backup of PostgreSQL", engine: "PostgreSQL", open: postgresBackup },
] as const
