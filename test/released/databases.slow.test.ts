import { describeDatabases, SLOW_CASES } from "./database-checks.ts"
import { isSince } from "./releases.ts"

describeDatabases(SLOW_CASES.filter(([, release]) => !isSince(release, "0.8.0")))
