import { casesOf } from "../support/seed.ts"
import { type Case, databasesOf, describeDatabases } from "./database-checks.ts"
import { ALWAYS_OPENED } from "./releases.ts"

const cases = ALWAYS_OPENED.flatMap(databasesOf)

/**
 * `npm test` opens the database of 0.5.0, which needs migrations and has fewer steps than later ones. The suites `slow`
 * and `guarantees` open the other SQLite files.
 */
const isFirst = ([name, release]: Case) =>
  name === "postgres database" || (name === "sqlite database" && release === "0.5.0")
const further = cases.filter((one) => !isFirst(one))

describeDatabases(casesOf(cases.filter(isFirst), further))
