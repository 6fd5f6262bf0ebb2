import { describe, it } from "@effect/vitest"
import { postgresServer } from "../../../support/postgres-server.ts"
import { surviveBadOrder } from "./processes.ts"

const postgres = postgresServer()

describe("a delivery that ends its process is parked, and the others succeed", () => {
  it.live.each([
    { end: "process.exit", on: "SQLite", writes: "em", processes: 2 },
    { end: "a rejection as the run returns", on: "PostgreSQL", writes: "em", processes: 1 },
    { end: "a rejection after the run", on: "SQLite", writes: "em", processes: 1 },
    { end: "a kill", on: "PostgreSQL", writes: "client", processes: 1 },
  ] as const)("with %j", (variant) => surviveBadOrder(postgres, variant))
})
