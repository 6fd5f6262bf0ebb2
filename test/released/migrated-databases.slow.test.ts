import { databasesOf, describeDatabases } from "./database-checks.ts"
import { ALWAYS_OPENED, RELEASES, takesTurns } from "./releases.ts"

describeDatabases(
  RELEASES.filter((release) => !ALWAYS_OPENED.includes(release) && !takesTurns(release)).flatMap(databasesOf),
)
