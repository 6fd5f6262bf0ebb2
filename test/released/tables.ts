import { readFileSync } from "node:fs"
import { gunzipSync } from "node:zlib"
import { migrations } from "../../core/storage/migrations/index.ts"
import { recorded, type Release } from "./releases.ts"

/** The statements that create and fill a release's recorded PostgreSQL database. */
export const postgresDump = (release: Release): string =>
  gunzipSync(readFileSync(recorded(release, "postgres.sql.gz"))).toString()

/** Whether a release has today's last migration, and so may share a cluster with today's code. */
export const hasTodaysTables = (release: Release): boolean => postgresDump(release).includes(migrations.at(-1)!.name)
