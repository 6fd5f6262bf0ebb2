import { promises } from "node:fs"
import { syncBuiltinESMExports } from "node:module"
import { Effect, Logger, References } from "effect"
import { layerPostgres } from "../../../../core/storage/postgres/layer.ts"
import { layerSqlite } from "../../../../core/storage/sqlite/layer.ts"
import { loggingLayer } from "../../../../server/cli/process/logging.ts"

// Opens a database with the server's log. It kills itself as it logs `moment`, or at "rename" before it publishes a file.
const [database, moment] = process.argv.slice(2) as [string, string]
const kill = () => void process.kill(process.pid, "SIGKILL")

if (moment === "rename") {
  promises.rename = async () => kill()
  syncBuiltinESMExports()
}
const killer = Logger.make(({ message }) => String(message).includes(moment) && kill())

await Effect.void.pipe(
  Effect.provide(database.startsWith("postgres") ? layerPostgres({ url: database }) : layerSqlite({ path: database })),
  Effect.updateService(References.CurrentLoggers, (loggers) => new Set([...loggers, killer])),
  Effect.provide(loggingLayer),
  Effect.runPromise,
)
