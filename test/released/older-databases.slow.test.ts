import { databasesOf, describeDatabases } from "./database-checks.ts"
import { RELEASES, takesTurns } from "./releases.ts"

describeDatabases(RELEASES.filter(takesTurns).flatMap(databasesOf))
