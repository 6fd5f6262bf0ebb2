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
