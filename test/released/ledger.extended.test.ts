import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { waitFor } from "../support/wait.ts"
import { LEDGERS } from "./ledger/exchange.ts"
import { restoreExchange } from "./ledger/restore.ts"
import { RECORDED_CHAIN } from "./ledger/steps.ts"

it.live("the ledgers and the unanswered payout of 0.9.0 continue, with the grants that it needed", () =>
  Effect.gen(function* () {
    const { sql, itemsIn, keysOf, start, unansweredKey } = yield* restoreExchange
    for (const ledger of LEDGERS) assert.include(yield* itemsIn(ledger), { "token 4": 1, "coin 4": 1 })

    const program = yield* start()
    yield* program.settle(RECORDED_CHAIN)
    const reverted = yield* sql("select distinct item from entry where change < 0 order by item")
    assert.deepStrictEqual(reverted, [{ item: "coin 4" }, { item: "token 4" }])

    yield* program.settle([...RECORDED_CHAIN, 18, 19])
    const fork = [0, 1, 2, 23, 3.1, 25, 26, 27, 28, 29, 30]
    yield* program.settle(fork)
    yield* program.rewind(1)
    yield* program.settle([...fork, 31])

    assert.deepStrictEqual([keysOf(100), keysOf(200)], [[], [unansweredKey]])
    const withdrawals = { "debited 100": 1, "paid 100": 1, "debited 200": 1, "paid 200": 1 }
    assert.deepStrictEqual(yield* itemsIn("withdrawals"), withdrawals)
  }),
)

it.live("the unanswered payout of 0.9.0 keeps its key when the upgrade turns to UUIDs", () =>
  Effect.gen(function* () {
    const { itemsIn, keysOf, start, unansweredKey } = yield* restoreExchange
    const program = yield* start({ keyFormat: "uuid" })
    yield* program.post("withdraw/300")
    yield* waitFor("both are paid", itemsIn("withdrawals"), (items) => "paid 200" in items && "paid 300" in items)
    assert.deepStrictEqual(keysOf(200), [unansweredKey])
    assert.match(keysOf(300).join(), /^[\da-f-]{36}$/)
  }),
)
