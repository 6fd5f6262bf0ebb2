import { randomUUID } from "node:crypto"
import { Effect, type Scope } from "effect"
import { nameIn, Postgres, PostgresClient } from "./postgres.ts"
import { isMissing, programPath } from "./programs.ts"

const PORT = "BLOCKWATCHER_TEST_SHARED_POSTGRES_PORT"

/** Vitest's global setup: starts the server that all workers share. */
export const setup = async (): Promise<(() => Promise<void>) | undefined> => {
  if (isMissing("postgres")) return undefined
  const server = await Postgres.start()
  process.env[PORT] = String(server.port)
  return () => server.close()
}

/** A client of the shared server. Other tests run on it meanwhile, so change nothing outside your own databases. */
export class SharedPostgres extends PostgresClient {
  readonly #made: Array<string> = []

  constructor() {
    // Fails with advice if this run has no PostgreSQL.
    programPath("postgres")
    if (process.env[PORT] === undefined)
      throw new Error("this suite starts no PostgreSQL: run the test with npm run test:suite extended")
    super(Number(process.env[PORT]))
  }

  /** The name gets a unique suffix: read it from the returned URL. */
  override async database(name: string, template?: string): Promise<string> {
    const url = await super.database(`${name}_${randomUUID().slice(0, 8)}`, template)
    this.#made.push(nameIn(url))
    return url
  }

  /** Drops the databases that this client made. That only frees space, so a failure fails no test. */
  async dropDatabases(): Promise<void> {
    const drop = (name: string) => this.execute("postgres", `drop database "${name}" with (force)`)
    for (const name of this.#made.splice(0)) await drop(name).catch(console.warn)
  }
}

/** A client whose databases are dropped with the scope. */
export const sharedPostgres: Effect.Effect<SharedPostgres, never, Scope.Scope> = Effect.acquireRelease(
  Effect.sync(() => new SharedPostgres()),
  (server) => Effect.promise(() => server.dropDatabases()),
)

/** The URL of an empty database that is dropped with the scope. */
export const newDatabase: Effect.Effect<string, never, Scope.Scope> = Effect.flatMap(sharedPostgres, (server) =>
  Effect.promise(() => server.database("test")),
)
