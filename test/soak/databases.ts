import { statSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { Effect, type Scope } from "effect"
import { postgres } from "../support/postgres.ts"
import { temporaryFolder } from "../support/process.ts"

export interface SoakDatabase {
  readonly url: string
  readonly bytes: Effect.Effect<{ readonly database: number; readonly wal: number }>
  /** Blocks writes for a few seconds. */
  readonly lock: Effect.Effect<void>
}

const sizeOf = (path: string) => statSync(path, { throwIfNoEntry: false })?.size ?? 0

export const DATABASES: Record<"sqlite" | "postgres", Effect.Effect<SoakDatabase, never, Scope.Scope>> = {
  sqlite: Effect.map(temporaryFolder, (folder) => {
    const path = `${folder}/rows.db`
    return {
      url: `sqlite:${path}`,
      bytes: Effect.sync(() => ({ database: sizeOf(path), wal: sizeOf(`${path}-wal`) })),
      lock: Effect.acquireUseRelease(
        Effect.sync(() => new DatabaseSync(path, { timeout: 60_000 })),
        (other) =>
          Effect.andThen(
            Effect.sync(() => other.exec("BEGIN IMMEDIATE")),
            Effect.sleep("7 seconds"),
          ),
        (other) => Effect.sync(() => other.close()),
      ),
    }
  }),
  postgres: Effect.map(postgres, (server) => ({
    url: server.url("postgres"),
    bytes: Effect.promise(async () => {
      const [row] = await server.execute("postgres", "select pg_database_size('postgres') as bytes")
      // The size of PostgreSQL's WAL depends only on its settings.
      return { database: Number(row!["bytes"]), wal: 0 }
    }),
    lock: Effect.promise(async () => {
      await server.execute("postgres", "lock table pipelines in exclusive mode; select pg_sleep(7)")
    }),
  })),
}
