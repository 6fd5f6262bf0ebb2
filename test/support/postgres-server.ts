import { Effect } from "effect"
import { afterAll, beforeAll } from "vitest"
import { Postgres } from "./postgres.ts"
import { isMissing, programPath } from "./programs.ts"

/** A server for the tests of a file, with a new database for each that asks. */
export const postgresServer = () => {
  let server: Postgres | null = null
  let databases = 0
  beforeAll(async () => {
    if (!isMissing("postgres")) server = await Postgres.start()
  })
  afterAll(() => server?.close())
  const running = (): Postgres => {
    // Skips the test if PostgreSQL is not installed.
    programPath("postgres")
    return server!
  }
  return {
    /** The server, once the tests run. */
    get server(): Postgres {
      return running()
    },
    /** Makes an empty database, and answers its address. */
    database: Effect.promise(() => running().database(`test_${++databases}`)),
  }
}
