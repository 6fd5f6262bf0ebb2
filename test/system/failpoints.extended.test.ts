import { describeFailpoints } from "./failpoint-cases.ts"

describeFailpoints("SQLite")
