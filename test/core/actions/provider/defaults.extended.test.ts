/* With default settings, a withdrawal is paid, refunded or parked, and never two of those. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Result, Schema, type Scope } from "effect"
import { EventType, Provider } from "../../../../core/index.ts"
import { HOUR_MS } from "../../../support/constants.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { start } from "../program.ts"
import { type Books, booksOnPostgres, booksOnSqlite, Requested, startBank, startExchange } from "./exchange.ts"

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

    test("a second withdrawal that reuses a key is refused, and the first is paid", function* (books) {
      const { bank, url } = yield* startBank()
      const { actions, settled } = yield* startExchange(books, post(url))
      const id = yield* actions.emit(Requested, 10, { key: "request" })
      assert.strictEqual(yield* actions.emit(Requested, 10, { key: "request" }), id)
      const { message } = yield* Effect.flip(actions.emit(Requested, 25, { key: "request" }))
      assert.match(message, new RegExp(`earlier event ${id} .*stands and will be handled.*another payload`))
      yield* actions.emit(Requested, 25, { key: "another request" })
      assert.deepEqual([yield* settled, bank.paid], [{ balance: 65, parked: 0 }, 35])
    })

    test("a run credits although it repeats a key with another payload, or nobody gets its event", function* (books) {
      const Notice = EventType.make({ name: "notice", version: 1, schema: Schema.Int })
      const Bonus = EventType.make({ name: "bonus", version: 1, schema: Schema.Int })
      const credit = books.booking("credit", Requested, 1, async (emit, amount) => {
        await emit(Notice, amount, { key: "payment" })
        await emit(Bonus, amount, { key: "payment" })
      })
      const { actions, until } = yield* start(books.databases, [credit, books.booking("bonus", Bonus, 1)])
      for (const count of [1, 2]) {
        yield* actions.emit(Requested, 10 * count)
        yield* Effect.andThen(until("succeeded", "credit", count), until("succeeded", "bonus"))
      }
      assert.strictEqual(yield* books.balance, 140)
    })

    test("a keyed withdrawal that no action would get is refused, and is paid when it is repeated", function* (books) {
      const early = yield* start(books.databases, [])
      const request = Effect.result(early.actions.emit(Requested, 60, { key: "request" }))
      const [keyed] = yield* Effect.all([request, early.actions.emit(Requested, 1)], { concurrency: 2 })
      assert.match(Result.isFailure(keyed) ? keyed.failure.message : "", /no action subscribes/)

      const { bank, url } = yield* startBank()
      const { actions, settled } = yield* startExchange(books, post(url))
      yield* actions.emit(Requested, 60, { key: "request" })
      assert.deepEqual([yield* settled, bank.paid], [{ balance: 40, parked: 0 }, 60])
    })
  })
}
