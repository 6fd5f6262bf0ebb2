import { Effect } from "effect"
import { afterAll, beforeAll } from "vitest"
import { Postgres, type PostgresClient } from "./postgres.ts"
import { isMissing, programPath } from "./programs.ts"
import { SharedPostgres } from "./shared-postgres.ts"

const forFile = <Server extends PostgresClient>(
  open: () => Promise<Server>,
  close: (server: Server) => Promise<void>,
) => {
  let server: Server | undefined
  let databases = 0
  beforeAll(async () => {
    if (!isMissing("postgres")) server = await open()
  })
  afterAll(() => server && close(server))
  const running = (): Server => {
    // Fails with advice if this run has no PostgreSQL.
    programPath("postgres")
    return server!
  }
  return {
    /** The server, once the tests run. */
    get server(): Server {
      return running()
    },
    /** Makes an empty database, and returns its URL. */
    database: Effect.promise(() => running().database(`test_${++databases}`)),
  }
}

/** The shared server, with a new database for each test of a file that asks. */
export const postgresServer = () =>
  forFile(
    async () => new SharedPostgres(),
    (server) => server.dropDatabases(),
  )

/** A server for one file, whose tests stop, freeze or reconfigure it. */
export const ownPostgresServer = () =>
  forFile(
    () => Postgres.start(),
    (server) => server.close(),
  )
