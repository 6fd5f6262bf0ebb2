/* With default settings, a withdrawal is paid, refunded or parked, and never two of those. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, type Scope } from "effect"
import { Provider } from "../../../../core/index.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { type Books, booksOnPostgres, booksOnSqlite, startBank, startExchange } from "./exchange.ts"

const postgres = postgresServer()

for (const database of ["SQLite", "PostgreSQL"] as const) {
  describe(`default settings on ${database}`, { tags: [database] }, () => {
    const test = (name: string, body: (books: Books) => Effect.fn.Return<void, unknown, Scope.Scope>) =>
      it.live(name, () =>
        Effect.gen(function* () {
          yield* body(database === "SQLite" ? yield* booksOnSqlite : yield* booksOnPostgres(postgres))
        }),
      )

    test("a bank without keys pays once, because Provider.post needs repeat", function* (books) {
      const { bank, url } = yield* startBank({ statuses: [504] })
      // @ts-expect-error
      assert.throws(() => Provider.post({ name: "payout", url }), /repeat: is required.*"keyed".*"never"/)
      const { withdraw, retry } = yield* startExchange(books, Provider.post({ name: "payout", url, repeat: "never" }))
      yield* withdraw(60)
      bank.keys.clear()
      assert.deepEqual([yield* retry, bank.paid], [{ balance: 40, parked: 1 }, 60])
    })
  })
}
