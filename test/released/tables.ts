import { readFileSync } from "node:fs"
import { gunzipSync } from "node:zlib"
import { nameIn, type PostgresClient } from "../support/postgres.ts"
import { wait } from "../support/wait.ts"
import { recorded, type Release } from "./releases.ts"

/** The statements that create and fill one of a release's recorded PostgreSQL databases. */
export const postgresDump = (release: Release, name = "postgres"): string =>
  gunzipSync(readFileSync(recorded(release, `${name}.sql.gz`))).toString()

/** Loads a recorded dump into a new database, and returns its URL. */
export const restorePostgres = (server: PostgresClient, release: Release, name: string) =>
  wait(async () => {
    const url = await server.database("restored")
    await server.execute(nameIn(url), postgresDump(release, name))
    return url
  })
