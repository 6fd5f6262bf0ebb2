import { describe } from "@effect/vitest"
import { clientContract } from "./contract.ts"
import { ledgers } from "./fixture.ts"

const fixture = ledgers()

describe.each([
  "Drizzle on postgres.js 3",
  "Drizzle 1.0",
  "Drizzle 1.0 on postgres.js 3",
  "Sequelize",
  "TypeORM",
] as const)("an action with a client of %s", (library) => clientContract(fixture, library))
