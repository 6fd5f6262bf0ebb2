import { describeDatabases, SLOW_CASES } from "./database-checks.ts"
import { isSince } from "./releases.ts"

// These have a file of their own, so that they run in parallel with the earlier ones.
describeDatabases(SLOW_CASES.filter(([, release]) => isSince(release, "0.8.0")))
