/* With default settings, a withdrawal is paid, refunded or parked, and never two of those. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Schema, type Scope } from "effect"
import { Provider } from "../../../../core/index.ts"
import { HOUR_MS } from "../../../support/constants.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { type Books, booksOnPostgres, booksOnSqlite, startBank, startExchange } from "./exchange.ts"

const postgres = postgresServer()

const post = (url: string) => Provider.post({ name: "payout", url, repeat: "keyed" })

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

    test("an action that catches a 504 commits no refund, because an operation needs refusal", function* (books) {
      const { bank, url } = yield* startBank({ statuses: [504] })
      const call = async (amount: number, { key }: { readonly key: string }) => {
        const { ok } = await fetch(url, { method: "POST", headers: { "idempotency-key": key }, body: `${amount}` })
        if (!ok) throw new Error("the payout was declined")
        return null
      }
      const definition = { name: "payout", input: Schema.Int, output: Schema.Null, call }
      for (const repeat of ["keyed", "never"] as const) {
        // @ts-expect-error
        assert.throws(() => Provider.operation({ ...definition, repeat }), /refusal: is required.*Schema\.Never/)
      }
      const payOut = Provider.operation({ ...definition, repeat: "keyed", refusal: Schema.Never })
      const { withdraw, retry } = yield* startExchange(books, payOut, () => true)
      assert.deepEqual(yield* withdraw(60), { balance: 40, parked: 0 })
      assert.deepEqual([yield* retry, bank.paid], [{ balance: 40, parked: 0 }, 60])
    })

    test("a rejected repeat of a paid payout is parked, and not refunded", function* (books) {
      const { bank, url } = yield* startBank({ statuses: [504], toRepeat: 400 })
      const { withdraw, retry } = yield* startExchange(books, post(url))
      yield* withdraw(60)
      assert.deepEqual([yield* retry, bank.paid], [{ balance: 40, parked: 1 }, 60])
    })

    test("without a lost answer, a refusal is refunded, and nothing is parked", function* (books) {
      const { bank, url } = yield* startBank({ statuses: [429, 400, 429] })
      const { withdraw, retry, clock } = yield* startExchange(books, post(url))
      yield* withdraw(60)
      assert.deepEqual(yield* retry, { balance: 100, parked: 0 })
      yield* withdraw(10)
      clock.jump(72 * HOUR_MS)
      assert.deepEqual([yield* retry, bank.paid], [{ balance: 90, parked: 0 }, 10])
    })

    test("a retry after three days is parked, because the bank may have forgotten the key", function* (books) {
      const { bank, url } = yield* startBank({ statuses: [504] })
      const { withdraw, retry, clock } = yield* startExchange(books, post(url))
      yield* withdraw(60)
      clock.jump(72 * HOUR_MS)
      bank.keys.clear()
      assert.deepEqual([yield* retry, bank.paid], [{ balance: 40, parked: 1 }, 60])
    })
  })
}
