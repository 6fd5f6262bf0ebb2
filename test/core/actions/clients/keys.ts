import { assert } from "@effect/vitest"
import { Effect } from "effect"
import type { Isolation } from "../../../../core/actions/define/database-client.ts"
import { Action } from "../../../../core/index.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { Deposited, Noted } from "../contract/fixtures.ts"
import { countPayouts, pay, PAYOUT, repeatWarnings } from "../contract/keys.ts"
import { start } from "../program.ts"
import { reasonOf, storeAt } from "./contract.ts"
import type { Ledgers } from "./fixture.ts"
import { add, handlerFor, type Library } from "./libraries.ts"

/** Checks that a key gives one event in the program's transactions and in concurrent runs, whose writes all commit. */
export const keyThroughClient = Effect.fnUntraced(function* (
  { open }: Ledgers,
  library: Library,
  isolation: Isolation,
) {
  const { ledger, url, balances } = yield* open(library, 10, isolation)
  const { lines, collect } = repeatWarnings()
  const bothRun = Promise.withResolvers<void>()
  let runs = 0
  const refund = Action.make({
    name: "refund",
    on: Noted,
    client: ledger.client,
    run: handlerFor(ledger, async ({ tx, event, emit }) => {
      const samePayload = event.payload.text === "strict"
      await add(ledger, tx, samePayload ? "a" : event.payload.text, 1)
      await emit(Deposited, PAYOUT, { key: "request" })
      await emit(Deposited, { ...PAYOUT, id: event.payload.text }, { key: "refund", samePayload })
      if (++runs === 2) bothRun.resolve()
      await bothRun.promise
    }),
  })
  const started = yield* collect(start(storeAt(url), [refund, pay]))
  const { actions, until } = started
  const emit = (tx: unknown, key = "request") => actions.emit(Deposited, PAYOUT, { key, client: ledger.client, tx })
  const rolledBack = () => ledger.transaction((tx) => Effect.andThen(emit(tx), Effect.fail("no funds")))
  assert.strictEqual(yield* reasonOf(wait(rolledBack)), "no funds")
  yield* wait(() => ledger.transaction((tx) => Effect.andThen(emit(tx), emit(tx))))
  yield* wait(() => ledger.transaction((tx) => Effect.andThen(emit(tx), emit(tx, "another"))))
  const changed = (tx: unknown) =>
    actions.emit(Deposited, { id: "b", amount: 2n }, { key: "request", samePayload: true, client: ledger.client, tx })
  const refused = (tx: unknown) =>
    Effect.map(Effect.flip(changed(tx)), ({ _tag }) => assert.strictEqual(_tag, "EmitRefused"))
  yield* wait(() => ledger.transaction((tx) => Effect.andThen(refused(tx), emit(tx, "after a refusal"))))
  assert.strictEqual(yield* countPayouts(started), 3)

  for (const text of "ab") yield* actions.emit(Noted, { text })
  yield* until("succeeded", "refund", 2)
  assert.deepStrictEqual(yield* balances, [1, 1])
  assert.strictEqual(yield* countPayouts(started), 4)
  yield* waitFor("the later run has warned", Effect.succeed(lines), ({ length }) => length > 0)

  yield* actions.emit(Noted, { text: "strict" })
  assert.include((yield* until("failed", "refund")).reason, "another payload")
  assert.deepStrictEqual(yield* balances, [1, 1])
})
