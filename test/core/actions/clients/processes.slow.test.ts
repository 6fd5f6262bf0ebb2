import { describe, it } from "@effect/vitest"
import { ledgers } from "./fixture.ts"
import { surviveFaults } from "./processes.ts"

const fixture = ledgers()

describe("balances and events equal the chain after kills, a freeze, a timeout, a lost connection, contention and a fork", () => {
  it.live.each([
    { library: "pg", isolation: "repeatable read" },
    { library: "pg", isolation: "serializable" },
    { library: "Kysely" },
    { library: "Effect" },
    { library: "MikroORM" },
  ] as const)("with %j", (variant) => surviveFaults(fixture, variant))
})
