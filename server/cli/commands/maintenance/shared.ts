/* What the commands that open the database themselves have in common. */
import { Effect, Logger } from "effect"
import { Flag } from "effect/cli"
import { readEnvironment } from "../../../environment.ts"
import { loadMaintenance } from "../../../environment/other-database.ts"
import { CommandFailed } from "../../client/command-failed.ts"

export const flag = (name: string, description: string) =>
  Flag.Boolean(name).pipe(Flag.withDescription(description), Flag.withDefault(false))

/** Logs to standard error. A warning on standard output would damage a backup or JSON that is written there. */
export const logsToStderr = Logger.layer([Logger.withConsoleError(Logger.formatLogFmt)])

/** The environment without its seeds directory, which these commands do not read, and a new machine may not have yet. */
export const environmentWithoutSeeds = readEnvironment(undefined, "")

/** The database of BLOCKWATCHER_DATABASE_URL. */
export const loadDatabase = Effect.gen(function* () {
  const { database } = yield* environmentWithoutSeeds
  if (database.kind === "memory") {
    return yield* new CommandFailed({
      reason: "BLOCKWATCHER_DATABASE_URL is memory:. Name an SQLite file or a PostgreSQL database",
    })
  }
  const loaded = yield* loadMaintenance(database)
  // These commands are safe to kill. A graceful stop would wait for SQLite, and exit with 0 although nothing was done.
  process.removeAllListeners("SIGINT").removeAllListeners("SIGTERM")
  return loaded
})
