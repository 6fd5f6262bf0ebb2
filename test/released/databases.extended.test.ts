import { describeDatabases, EXTENDED_CASES } from "./database-checks.ts"

describeDatabases(EXTENDED_CASES)
