import { describe, it } from "@effect/vitest"
import { ledgers } from "./fixture.ts"
import { surviveFaults } from "./processes.ts"

const fixture = ledgers()

describe("balances and events equal the chain after kills, a freeze, a timeout, a lost connection, contention and a fork", () => {
  it.live.each([
    { library: "pg", isolation: "read committed" },
    { library: "pg", batch: 100 },
    { library: "Drizzle" },
    { library: "Prisma" },
    { library: "MikroORM", isolation: "read committed", isStore: true },
  ] as const)("with %j", (variant) => surviveFaults(fixture, variant))
})
