import { describe, it } from "@effect/vitest"
import { postgresServer } from "../../../support/postgres-server.ts"
import { surviveBadOrder } from "./processes.ts"

const postgres = postgresServer()

describe("a delivery that ends its process is parked, and the others succeed", () => {
  it.live.each([
    { end: "an unawaited rejection", on: "SQLite", writes: "em", processes: 1 },
    { end: "a rejection as the run returns", on: "PostgreSQL", writes: "client", processes: 2 },
  ] as const)("with %j", (variant) => surviveBadOrder(postgres, variant))
})
