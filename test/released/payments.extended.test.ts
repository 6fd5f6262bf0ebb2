/* The ledgers that 0.9.0 has recorded turn payments on, while its matches are undelivered or wait for confirmations. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { LEDGERS } from "./ledger/exchange.ts"
import { restoreExchange } from "./ledger/restore.ts"
import { RECORDED_CHAIN } from "./ledger/steps.ts"

/** Mines again what 0.9.0 had applied (3), retracted (4), not delivered (14) and not confirmed (16). It drops 15 and 17. */
const FORK = [0, 1, 2, 16.1, 3.1, 4.1, 14.1, 18.1, 30, 31, 32]

describe("the ledgers of 0.9.0 turn payments on", () => {
  it.live("book the waiting matches once, and equal the chain after a fork and a rewind", () =>
    Effect.gen(function* () {
      const { sql, start } = yield* restoreExchange
      const program = yield* start({ payments: "on" })
      yield* program.settle(RECORDED_CHAIN)
      yield* program.settle([...RECORDED_CHAIN, 18, 19])
      yield* program.settle(FORK)
      const ofPayment = yield* sql("select ledger from entry where item like 'token 3#%'")
      assert.sameMembers(
        ofPayment.map(({ ledger }) => ledger),
        [...LEDGERS],
      )
      yield* program.rewind(1)
      yield* program.settle([...FORK, 33])
      yield* program.settle([0, 1, 3.2, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49])
    }),
  )

  it.live("equal the chain if two monitors overlap, and a rewind and a fork come before any delivery", () =>
    Effect.gen(function* () {
      const { start } = yield* restoreExchange
      const program = yield* start({ payments: "overlapping", isClosed: true })
      yield* program.read([...RECORDED_CHAIN, 18])
      yield* program.rewind(1)
      yield* program.read([...RECORDED_CHAIN, 18, 19])
      yield* program.read(FORK)
      yield* program.post("open")
      yield* program.settle(FORK)
      // The blocks that 0.9.0 had read return, so its matches begin another life, now with their payments.
      yield* program.settle([...RECORDED_CHAIN, 18, 19, 20, 21])
      yield* program.settle([0, 1, 3.2, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49])
    }),
  )
})
