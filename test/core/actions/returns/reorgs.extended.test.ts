/* With default settings, a payment that returns after a reorg or rewind does not pay out again. */
import { assert } from "@effect/vitest"
import { Effect } from "effect"
import { Action } from "../../../../core/index.ts"
import { transfer } from "../../../support/scripted-network.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { amountOf, Deposit, emitOwed, emitReserved, Owed, Reserved, testOn } from "./exchange.ts"

describeEachDatabase("a payment that returns, on %s,", (database) => {
  const test = testOn(database)

  test("parks its payout after a reorg, with the key that the bank saw", function* (exchange) {
    const { feed, start, credit, pay, payments } = exchange
    const { settled, parked, cancel } = yield* start([credit(emitOwed), pay(Owed)])
    feed.append([transfer(100)])
    yield* settled(2)
    feed.fork(1, "dropped", [], [])
    yield* settled(3)
    feed.append([transfer(100), transfer(7)])
    assert.deepEqual(yield* settled(7), { balance: 107, paid: [7, 100], parked: ["pay returned"] })
    const { id, reason } = (yield* parked)[0]!
    for (const part of [[...payments.keys()][0]!, `actions cancel ${id}`, `actions retry ${id}`, "--first 10000"])
      assert.include(reason!, part)
    assert.deepEqual(yield* cancel, { balance: 107, paid: [7, 100], parked: [] })
  })

  test(
    "parks its payout after a rewind, also if its monitor reports no payments",
    function* ({ feed, start, credit, pay }) {
      const { settled, rewind } = yield* start([credit(emitOwed), pay(Owed)])
      feed.append([transfer(100)])
      yield* Effect.andThen(settled(2), rewind(3))
      assert.deepEqual(yield* settled(5), { balance: 100, paid: [100], parked: ["pay returned"] })
    },
    false,
  )

  test("debits once in a chain of apply, reserve and pay", function* ({ feed, start, credit, book, pay }) {
    const lineup = [credit(emitOwed), book("reserve", Owed, -1, emitReserved), pay(Reserved)]
    const { settled, rewind, cancel } = yield* start(lineup)
    feed.append([transfer(100)])
    yield* Effect.andThen(settled(3), rewind(4))
    assert.deepEqual(yield* settled(6), { balance: 0, paid: [100], parked: ["reserve returned"] })
    assert.deepEqual(yield* cancel, { balance: 0, paid: [100], parked: [] })
  })

  test("is paid by a retry if its first payout was cancelled", function* ({ feed, start, credit, pay, runUntil }) {
    const down = () =>
      Action.async({ name: "pay", on: Owed, retry: { maxAttempts: 1 }, run: () => Promise.reject(new Error("down")) })
    feed.append([transfer(100)])
    yield* runUntil(2, [credit(emitOwed), down])
    const { actions, settled, rewind, retry } = yield* start([credit(emitOwed), pay(Owed)])
    yield* Effect.andThen(actions.cancelAll({ states: ["failed"] }), rewind(3))
    assert.deepEqual(yield* settled(5), { balance: 100, paid: [], parked: ["pay returned"] })
    assert.deepEqual(yield* retry, { balance: 100, paid: [100], parked: [] })
  })

  for (const [what, isDirect] of [
    ["the call of an Action.make on its monitor", true],
    ["what an Action.make on its monitor emits", false],
  ] as const) {
    test(`parks ${what}`, function* ({ feed, start, pay, payments }) {
      const relay = () =>
        Action.async({
          name: "relay",
          on: Deposit,
          run: async ({ emit, event }) => void (event.type === "match" && (await emitOwed(emit as never, event))),
        })
      const { settled, parked, retry } = yield* start(isDirect ? [pay(Deposit)] : [relay, pay(Owed)])
      feed.append([transfer(100)])
      yield* settled(isDirect ? 1 : 2)
      feed.fork(1, "moved", [], [transfer(100)])
      assert.deepInclude(yield* settled(isDirect ? 3 : 5), { paid: [100], parked: ["pay returned"] })
      assert.include((yield* parked)[0]!.reason!, [...payments.keys()][0]!)
      assert.deepInclude(yield* retry, { paid: [100, 100], parked: [] })
    })
  }

  for (const when of ["applied", "applied and reverted"]) {
    test(`parks its payout if 0.12.0 has ${when} it`, function* (exchange) {
      const { feed, start, credit, pay, runUntil, database } = exchange
      const lineup = [credit(emitOwed), pay(Owed)]
      feed.append([transfer(100)])
      yield* runUntil(2, lineup)
      feed.fork(1, "dropped", [], [])
      if (when !== "applied") yield* runUntil(3, lineup)
      yield* database().makeOld("0029-owed-work")
      const { settled } = yield* start(lineup)
      yield* settled(3)
      feed.append([transfer(100)])
      assert.deepEqual(yield* settled(5), { balance: 100, paid: [100], parked: ["pay returned"] })
    })
  }

  test("needs no operator if its payout has a key", function* ({ feed, start, credit, pay }) {
    const keyed = credit((emit, event) => emit(Owed, amountOf(event), { key: `${amountOf(event)}` }))
    const { settled, rewind } = yield* start([keyed, pay(Owed)])
    feed.append([transfer(100)])
    yield* Effect.andThen(settled(2), rewind(3))
    assert.deepEqual(yield* settled(4), { balance: 100, paid: [100], parked: [] })
  })

  for (const isKeyed of [false, true]) {
    test(`never loses a second credit at the bank (keyed: ${isKeyed})`, function* ({ feed, start, credit, pay }) {
      const ledger = credit(
        (emit, event) => emit(Owed, amountOf(event), isKeyed ? { key: event.id } : {}),
        (emit, event) => emit(Owed, -amountOf(event)),
      )
      const { settled, rewind, retry } = yield* start([ledger, pay(Owed)])
      feed.append([transfer(100)])
      yield* Effect.andThen(settled(2), rewind(4))
      assert.deepEqual((yield* settled(6)).parked, isKeyed ? [] : ["pay returned"])
      assert.deepEqual(yield* retry, { balance: 100, paid: [-100, 100, 100], parked: [] })
      yield* Effect.andThen(rewind(8), settled(10))
      assert.deepEqual(yield* retry, { balance: 100, paid: [-100, -100, 100, 100, 100], parked: [] })
    })
  }

  for (const hasCalls of [true, false]) {
    test(`never loses a bonus that revert takes back (calls: ${hasCalls})`, function* (exchange) {
      const { feed, start, book, pay, add } = exchange
      const ledger = (client: object) =>
        Action.whileStanding({
          ...client,
          name: "credit",
          on: Deposit,
          apply: async ({ emit }) => void (await emit(Owed, 5)),
          revert: (context) => add(context, -5),
        })
      const lineup = [ledger, book("bonus", Owed, 1), ...(hasCalls ? [pay(Reserved)] : [])]
      const { settled, rewind, retry } = yield* start(lineup)
      feed.append([transfer(100)])
      yield* Effect.andThen(settled(2), rewind(3))
      assert.deepEqual((yield* settled(5)).parked, hasCalls ? ["bonus returned"] : [])
      assert.deepEqual(yield* retry, { balance: 5, paid: [], parked: [] })
    })
  }

  test("takes one command for the paid and one for the unpaid payouts of 1,000 deposits", function* (exchange) {
    const { feed, start, credit, pay, payments } = exchange
    const { actions, settled, rewind, parked } = yield* start([credit(emitOwed, undefined, { batch: 500 }), pay(Owed)])
    const amounts = Array.from({ length: 1_000 }, (_, i) => i + 1)
    feed.append(amounts.map(transfer))
    assert.deepEqual(yield* settled(2_000), { balance: 500_500, paid: amounts, parked: [] })
    // The bank has returned ten of them.
    for (const [key, amount] of payments) if (amount <= 10) payments.delete(key)
    yield* rewind(3_000)
    feed.append([transfer(1_001)])
    assert.lengthOf((yield* settled(5_002)).parked, 1_000)

    const unpaid = (yield* parked).filter(({ payload }) => Number(payload) <= 10)
    yield* Effect.forEach(unpaid, ({ id }) => actions.retry(id))
    yield* actions.cancelAll({ action: "pay", states: ["parked"], code: "returned", limit: 10_000 })
    assert.deepEqual(yield* settled(), { balance: 501_501, paid: [...amounts, 1_001], parked: [] })
  })
})
