/* With default settings, a restore neither pays nor credits twice. */
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { transfer } from "../../../support/scripted-network.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { backUp } from "../../storage/backup/databases.ts"
import {
  amountOf,
  Deposit,
  emitOwed,
  emitReserved,
  type Exchange,
  makeExchange,
  Owed,
  Reserved,
  testOn,
} from "./exchange.ts"

const withdraw =
  (amount: number, key: string) =>
  ({ actions, settled }: Effect.Success<ReturnType<Exchange["start"]>>) =>
    Effect.andThen(actions.emit(Owed, amount, { key }), settled(1))

describeEachDatabase("a restore on %s", (name) => {
  const test = testOn(name)

  for (const isKeyed of [true, false]) {
    test(`repeats the writes, and parks the payout with its old key (keyed: ${isKeyed})`, function* (exchange) {
      const { feed, startRestored, credit, book, pay, runUntil, backUpAll, payments } = exchange
      const ledger = credit((emit, event) => emit(Owed, amountOf(event), isKeyed ? { key: `${amountOf(event)}` } : {}))
      const lineup = [ledger, book("reserve", Owed, -1, emitReserved), pay(Reserved)]
      feed.append([transfer(1)])
      yield* runUntil(3, lineup)
      const restoreAll = yield* backUpAll
      feed.append([transfer(100)])
      yield* Effect.andThen(runUntil(6, lineup), restoreAll)
      const { settled, parked, retry, release } = yield* startRestored(lineup)
      assert.deepEqual(yield* settled(6), { balance: 0, paid: [1, 100], parked: ["pay restored"] })
      assert.include((yield* parked)[0]!.reason!, [...payments.keys()][1]!)
      assert.deepEqual(yield* retry, { balance: 0, paid: [1, 100], parked: ["pay held"] })
      assert.deepEqual(yield* release, { balance: 0, paid: [1, 100], parked: [] })

      feed.append([{ ...transfer(7), time: Date.now() + 1 }])
      assert.deepEqual(yield* settled(9), { balance: 0, paid: [1, 7, 100], parked: [] })
    })
  }

  test("keeps a payout's key if its ledger has been renamed", function* (exchange) {
    const { feed, startRestored, credit, pay, runUntil, backUpAll } = exchange
    feed.append([transfer(1)])
    yield* runUntil(2, [credit(emitOwed), pay(Owed)])
    const restoreAll = yield* backUpAll
    feed.append([transfer(100)])
    yield* Effect.andThen(runUntil(4, [credit(emitOwed), pay(Owed)]), restoreAll)
    const { settled, retry, release } = yield* startRestored([
      credit(emitOwed, undefined, { name: "ledger", formerly: ["credit"] }),
      pay(Owed),
    ])
    yield* settled(4)
    yield* retry
    assert.deepEqual(yield* release, { balance: 101, paid: [1, 100], parked: [] })
  })

  test("does not refund a paid withdrawal that is requested again, and that the bank rejects", function* (exchange) {
    const { start, startRestored, payOrRefund, runUntil, backUpAll, refunds } = exchange
    const lineup = [payOrRefund(Owed)]
    yield* runUntil(0, lineup)
    const restoreAll = yield* backUpAll
    yield* Effect.andThen(Effect.scoped(Effect.flatMap(start(lineup), withdraw(700, "request"))), restoreAll)
    const restored = yield* startRestored(lineup)
    assert.deepInclude(yield* withdraw(700, "request")(restored), { paid: [700], parked: ["pay held"] })
    assert.deepInclude(yield* restored.release, { paid: [700], parked: ["pay outcome_unknown"] })
    assert.isEmpty(refunds)
  })

  test("parks a payout of unknown outcome again once it is resolved as not done", function* (exchange) {
    const { start, startRestored, payOrRefund, runUntil, backUpAll } = exchange
    const lineup = [payOrRefund(Owed)]
    const request = withdraw(700, "request")
    // The bank rejects the repeated request after the first restore, which leaves its outcome unknown.
    yield* runUntil(0, lineup)
    const restoreFirst = yield* backUpAll
    yield* Effect.andThen(Effect.scoped(Effect.flatMap(start(lineup), request)), restoreFirst)
    yield* startRestored(lineup).pipe(
      Effect.tap(({ release }) => release),
      Effect.flatMap(request),
      Effect.scoped,
    )
    yield* Effect.flatten(backUpAll)

    const { actions, settled, parked } = yield* startRestored(lineup)
    assert.deepInclude(yield* settled(1), { paid: [700], parked: ["pay outcome_unknown"] })
    yield* actions.resolve((yield* parked)[0]!.id, { done: false })
    assert.deepInclude(yield* settled(1), { paid: [700], parked: ["pay restored"] })
  })

  test("parks the call of an Action.make on a monitor with its old key", function* (exchange) {
    const { feed, startRestored, pay, runUntil, backUpAll, payments } = exchange
    feed.append([transfer(1)])
    yield* runUntil(1, [pay(Deposit)])
    const restoreAll = yield* backUpAll
    feed.append([transfer(100)])
    yield* Effect.andThen(runUntil(2, [pay(Deposit)]), restoreAll)
    const { settled, parked, retry, release } = yield* startRestored([pay(Deposit)])
    assert.deepInclude(yield* settled(2), { paid: [1, 100], parked: ["pay restored"] })
    assert.include((yield* parked)[0]!.reason!, [...payments.keys()][1]!)
    assert.deepInclude(yield* retry, { paid: [1, 100], parked: ["pay held"] })
    assert.deepInclude(yield* release, { paid: [1, 100], parked: [] })
  })

  test("pays another customer's withdrawal that has a lost serial number", function* (exchange) {
    const { start, startRestored, pay, runUntil, backUpAll } = exchange
    yield* runUntil(0, [pay(Owed)])
    const restoreAll = yield* backUpAll
    yield* Effect.andThen(Effect.scoped(Effect.flatMap(start([pay(Owed)]), withdraw(10, "57"))), restoreAll)
    const restored = yield* startRestored([pay(Owed)])
    yield* restored.release
    assert.deepInclude(yield* withdraw(25, "57")(restored), { paid: [10, 25], parked: [] })
  })

  test("of the program's tables too gives every credit again", function* (exchange) {
    const { feed, startRestored, credit, pay, runUntil, backUpAll } = exchange
    const lineup = [credit(), pay(Owed)]
    feed.append([transfer(1)])
    yield* runUntil(1, lineup)
    const restoreAll = yield* backUpAll
    feed.append([transfer(100)])
    yield* Effect.andThen(runUntil(2, lineup), restoreAll)
    const { settled } = yield* startRestored(lineup)
    assert.deepEqual(yield* settled(2), { balance: 101, paid: [], parked: [] })
  })

  test("refuses a new generation while the program's tables stay current", function* (exchange) {
    const { feed, credit, runUntil, database } = exchange
    feed.append([transfer(1)])
    yield* runUntil(1, [credit()])
    const file = yield* backUp(database())
    feed.append([transfer(100)])
    yield* runUntil(2, [credit()])
    const { message } = yield* Effect.flip(restore(database(), file, "new-generation"))
    assert.match(message, /Nothing was changed.*without --new-generation.*take them back too/)
    yield* restore(database(), file, "auto")
    feed.append([transfer(1_000)])
    assert.deepEqual(yield* runUntil(3, [credit()]), { balance: 1_101, paid: [], parked: [] })
  })

  test("without the records parks earlier deposits, also after a second restore", function* (exchange) {
    const { feed, start, startRestored, credit, pay, runUntil, database, loseRecords } = exchange
    const lineup = [credit(emitOwed), pay(Owed)]
    feed.append([transfer(1)])
    yield* runUntil(2, lineup)
    const file = yield* backUp(database())
    feed.append([transfer(100)])
    yield* Effect.andThen(runUntil(4, lineup), loseRecords)
    feed.append([transfer(20)])
    const waiting = { balance: 101, paid: [1, 100], parked: ["credit records_lost", "credit records_lost"] }
    for (const mode of ["auto", "new-generation"] as const) {
      yield* restore(database(), file, mode)
      assert.deepEqual(
        yield* Effect.scoped(Effect.flatMap(startRestored(lineup), ({ settled }) => settled(4))),
        waiting,
      )
    }

    const { actions, settled, parked, retry, release } = yield* start(lineup)
    const [credited, missing] = yield* parked
    assert.include(credited!.reason!, `actions repair credit ${credited!.matchId} --by-hand`)
    yield* actions.repair("credit", { matches: [credited!.matchId!], byHand: true })
    yield* actions.retry(missing!.id)
    assert.deepEqual(yield* settled(), { balance: 121, paid: [1, 100], parked: ["pay restored"] })
    assert.deepEqual(yield* retry, { balance: 121, paid: [1, 100], parked: ["pay held"] })
    assert.deepEqual(yield* release, { balance: 121, paid: [1, 20, 100], parked: [] })

    feed.append([{ ...transfer(7), time: Date.now() + 1 }])
    assert.deepEqual(yield* settled(8), { balance: 128, paid: [1, 7, 20, 100], parked: [] })
  })

  test("without the records parks an earlier deposit that a reorg moves to a later block", function* (exchange) {
    const { feed, startRestored, credit, runUntil, database, loseRecords } = exchange
    feed.append([transfer(1)])
    yield* runUntil(1, [credit()])
    const file = yield* backUp(database())
    feed.append([transfer(100)])
    yield* Effect.andThen(runUntil(2, [credit()]), loseRecords)
    yield* restore(database(), file, "auto")
    const { settled, parked } = yield* startRestored([credit()])
    yield* settled(2)
    feed.fork(2, "moved", [], [{ ...transfer(100), time: Date.now() + 1 }])
    assert.deepEqual(yield* settled(4), { balance: 101, paid: [], parked: Array(2).fill("credit records_lost") })
    // No repair can record the first match, which is retracted.
    const [overtaken] = yield* parked
    assert.match(overtaken!.reason!, new RegExp(`stays parked.*actions cancel ${overtaken!.id}`))
  })

  test("without the records parks the retraction of an earlier deposit, and says that it is one", function* (exchange) {
    const { feed, startRestored, credit, runUntil, database, loseRecords } = exchange
    feed.append([transfer(1)])
    yield* runUntil(1, [credit()])
    const file = yield* backUp(database())
    feed.append([transfer(100)])
    yield* loseRecords
    yield* restore(database(), file, "auto")
    const { settled, parked, retry } = yield* startRestored([credit()])
    yield* settled(2)
    assert.deepEqual(yield* retry, { balance: 101, paid: [], parked: [] })

    feed.fork(2, "dropped", [], [])
    assert.deepEqual(yield* settled(3), { balance: 101, paid: [], parked: ["credit records_lost"] })
    assert.include((yield* parked)[0]!.reason!, "If your tables have already reversed the payment")
    assert.deepEqual(yield* retry, { balance: 1, paid: [], parked: [] })
  })

  test("without the records parks what a retried credit emits, which may be debited already", function* (exchange) {
    const { feed, startRestored, credit, book, pay, runUntil, database, loseRecords } = exchange
    const lineup = [credit(emitOwed), book("reserve", Owed, -1, emitReserved), pay(Reserved)]
    feed.append([transfer(1)])
    yield* runUntil(3, lineup)
    const file = yield* backUp(database())
    feed.append([transfer(100)])
    yield* runUntil(6, lineup)
    feed.fork(2, "dropped", [], [])
    yield* Effect.andThen(runUntil(7, lineup), loseRecords)
    feed.append([transfer(100)])
    yield* restore(database(), file, "auto")
    const { settled, retry, cancel } = yield* startRestored(lineup)
    assert.deepEqual(yield* settled(4), { balance: -100, paid: [1, 100], parked: ["credit records_lost"] })
    assert.deepEqual(yield* retry, { balance: 0, paid: [1, 100], parked: ["reserve restored"] })
    assert.deepEqual(yield* cancel, { balance: 0, paid: [1, 100], parked: [] })
  })
})

describe("a restore of an event store of the program's own", { tags: ["PostgreSQL"] }, () => {
  const cases = [
    { title: "a payout that was waiting in the backup", actions: 1, balance: 0 },
    { title: "the payout of a withdrawal that was not yet debited in the backup", actions: 2, balance: -700 },
  ]
  for (const { title, actions: count, balance } of cases) {
    it.live(`parks ${title}`, () =>
      Effect.gen(function* () {
        const exchange = yield* makeExchange("PostgreSQL", { hasOwnStore: true })
        const { start, startRestored, book, pay, runUntil, backUpAll, payments } = exchange
        const lineup = count === 1 ? [pay(Owed)] : [book("reserve", Owed, -1, emitReserved), pay(Reserved)]
        yield* runUntil(0, lineup)
        const idle = start(lineup, { actionConcurrency: 0 })
        yield* Effect.scoped(Effect.flatMap(idle, ({ actions }) => actions.emit(Owed, 700, { key: "first" })))
        const restoreAll = yield* backUpAll
        yield* Effect.andThen(runUntil(count, lineup), restoreAll)

        // The bank forgets the key of the payout, as it does after a day.
        const [key] = payments.keys()
        payments.clear()
        const { actions, settled, parked, cancel, release } = yield* startRestored(lineup)
        assert.deepEqual(yield* settled(count), { balance, paid: [], parked: ["pay restored"] })
        assert.include((yield* parked)[0]!.reason!, key!)
        yield* Effect.andThen(cancel, release)

        yield* actions.emit(Owed, 5, { key: "second" })
        assert.deepInclude(yield* settled(2 * count), { paid: [5], parked: [] })
      }),
    )
  }
})
