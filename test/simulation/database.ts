import { randomUUID } from "node:crypto"
import { mkdtemp, rm } from "node:fs/promises"
import { join } from "node:path"
import { Effect } from "effect"
import { layerPostgres, layerSqlite } from "../../core/index.ts"
import type { Postgres } from "../support/postgres.ts"
import { fastestFolder } from "../support/temporary-files.ts"

/** Opens a new connection to a world's database. */
export type Database = () => ReturnType<typeof layerSqlite>

const FOLDER = fastestFolder()

/** An empty database that lasts as long as the scope: on the server, or else in an SQLite file. */
export const temporaryDatabase = Effect.fnUntraced(function* (server: Postgres | undefined) {
  if (server === undefined) {
    const folder = yield* Effect.acquireRelease(
      Effect.promise(() => mkdtemp(join(FOLDER, "blockwatcher-simulation-"))),
      (made) => Effect.promise(() => rm(made, { recursive: true, force: true })),
    )
    return () => layerSqlite({ path: join(folder, "rows.db") })
  }
  const name = randomUUID()
  const url = yield* Effect.acquireRelease(
    Effect.promise(() => server.database(name)),
    () => Effect.promise(() => server.execute("postgres", `drop database "${name}" with (force)`)),
  )
  return () => layerPostgres({ url })
})
