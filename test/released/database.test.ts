import { describeDatabases, QUICK_CASE } from "./database-checks.ts"

describeDatabases([QUICK_CASE])
