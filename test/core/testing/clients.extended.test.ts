import { expect, it } from "@effect/vitest"
import { Effect, Struct } from "effect"
import { Action } from "blockwatcher"
import { TestKit } from "blockwatcher/testing"
import { ledgers } from "../actions/clients/fixture.ts"
import { add, handlerFor, LIBRARIES } from "../actions/clients/libraries.ts"
import { deposits, programWith } from "./support.ts"

const { open } = ledgers()

it.live.each(Struct.keys(LIBRARIES))("an action on %s credits once through a crash, and reverts", (library) =>
  Effect.gen(function* () {
    const { ledger, url, balances } = yield* open(library)
    const credit = Action.whileStanding({
      on: deposits,
      client: ledger.client,
      apply: handlerFor(ledger, ({ tx }) => add(ledger, tx, "a", 5)),
      revert: handlerFor(ledger, ({ tx }) => add(ledger, tx, "a", -5)),
    })
    const kit = TestKit.layer({ ...programWith(), actions: [credit] }, { database: url, crash: ["before-commit"] })
    yield* Effect.gen(function* () {
      const { chain } = yield* TestKit
      yield* chain.emit(deposits, {}, {})
      expect(yield* balances).toEqual([10, 0])
      yield* chain.reorganise()
      expect(yield* balances).toEqual([0, 0])
    }).pipe(Effect.provide(kit))
  }),
)

const PAYMENTS = "unnest($1::text[], $2::integer[]) u (id, amount)"

it.live.each([
  {
    name: "summed by account",
    from: `(select id, sum(amount) as amount from ${PAYMENTS} group by id) u`,
    balance: 10,
  },
  // PostgreSQL applies only one joined row to each account.
  { name: "joined as they are", from: PAYMENTS, balance: 5 },
])(
  "a batch gets two payments of a block to one account, also after a crash: $name, they make $balance",
  ({ from, balance }) =>
    Effect.gen(function* () {
      const { ledger, url, balances } = yield* open("pg")
      const sizes: Array<number> = []
      const adding = (amount: number) =>
        handlerFor(ledger, ({ tx, events }) => {
          sizes.push(events.length)
          const values = [events.map(() => "a"), events.map(() => amount)]
          return tx.query(`update accounts a set balance = balance + u.amount from ${from} where a.id = u.id`, values)
        })
      const credit = Action.whileStanding({
        on: deposits,
        client: ledger.client,
        batch: 1000,
        apply: adding(5),
        revert: adding(-5),
      })
      const kit = TestKit.layer({ ...programWith(), actions: [credit] }, { database: url, crash: ["before-commit"] })
      yield* Effect.gen(function* () {
        const { chain } = yield* TestKit
        yield* chain.emit(deposits, {}, {})
        expect(yield* balances).toEqual([balance, 0])
        yield* chain.reorganise()
        expect([sizes, yield* balances]).toEqual([
          [2, 2, 2, 2],
          [0, 0],
        ])
      }).pipe(Effect.provide(kit))
    }),
)
