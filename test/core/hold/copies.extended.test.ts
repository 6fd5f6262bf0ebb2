/* A program that is started on an old copy of its database pays nothing, and one that has only crashed briefly carries on. */
import { copyFileSync } from "node:fs"
import { assert, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { postgres } from "../../support/postgres.ts"
import { newDatabase } from "../../support/shared-postgres.ts"
import { describeEachDatabase } from "../../support/suites/databases.ts"
import { wait } from "../../support/wait.ts"
import { backUp, newPath, onPostgres, onSqlite } from "../storage/backup/databases.ts"
import { dump, makeService, MINUTE } from "./service.ts"

describeEachDatabase("a database that was left open on %s", (name) => {
  it.live("holds payouts after 15 minutes until nothing is said to be lost, while credits go on", () =>
    Effect.gen(function* () {
      const service = yield* makeService(name)
      yield* (yield* service.open(100)).kill
      service.advance(14 * MINUTE)
      const soon = yield* service.start()
      assert.deepEqual(yield* soon.withdraw("first", 10), { balance: 90, paid: [10], parked: [] })
      yield* soon.kill

      service.advance(16 * MINUTE)
      // A process that only emits must not hide the crash from the next one.
      const script = yield* service.start({ onlyEmits: true })
      yield* Effect.andThen(script.emit("second", 20), script.stop)
      const [one, other] = [yield* service.start(), yield* service.start()]
      service.deposit(5)
      yield* one.until({ balance: 95, paid: [10], parked: ["reserve held"] })
      assert.deepEqual(yield* other.hold, { cause: "left_open", payouts: true, networks: [] })
      assert.match(yield* one.refusal(), /--nothing-lost.*blockwatcher backup FILE.*restore --new-generation/)

      yield* other.resources.releaseHold({ nothingLost: true })
      yield* one.until({ balance: 75, paid: [10, 20], parked: [] })
    }),
  )

  it.live("holds nothing after a clean stop of any length, also if an earlier process has crashed", () =>
    Effect.gen(function* () {
      const service = yield* makeService(name)
      yield* (yield* service.open(100)).kill
      service.advance(5 * MINUTE)
      yield* (yield* service.start()).stop
      service.advance(365 * 24 * 60 * MINUTE)
      assert.deepEqual(yield* (yield* service.start()).withdraw("first", 10), { balance: 90, paid: [10], parked: [] })
    }),
  )
})

describe("a copy of a running server's data", () => {
  it.live("is held as an SQLite file, even if a script has just stopped cleanly", () =>
    Effect.gen(function* () {
      const service = yield* makeService("SQLite")
      const running = yield* service.open(100)
      yield* (yield* service.start({ onlyEmits: true })).stop
      const copy = yield* newPath
      for (const suffix of ["", "-wal"]) copyFileSync(service.place + suffix, copy + suffix)
      yield* Effect.andThen(running.withdraw("first", 60), running.stop)

      service.advance(20 * MINUTE)
      service.use(onSqlite(copy))
      const onCopy = yield* service.start()
      assert.deepEqual(yield* onCopy.withdraw("second", 60), { balance: 100, paid: [60], parked: ["reserve held"] })
      const { missingSince } = (yield* onCopy.resources.hold)!
      yield* onCopy.stop

      // The start on the copy has written to it, but the restore still knows when records began to be missing.
      const { hold } = yield* service.restore(yield* backUp(service.database()), "new-generation")
      assert.deepInclude(hold, { cause: "restored", missingSince })
      const restored = yield* service.start()
      assert.include((yield* restored.resources.hold)!.steps.join(), "The networks have already read on")
      yield* restored.until({ paid: [60], parked: ["pay restored"] })
    }),
  )
})

describe("a base backup of a running server", { tags: ["PostgreSQL"] }, () => {
  it.live("is held", () =>
    Effect.gen(function* () {
      const primary = yield* postgres
      const service = yield* makeService("PostgreSQL", { url: primary.url("postgres") })
      const running = yield* service.open(100)
      const copy = yield* Effect.acquireRelease(
        wait(() => primary.replica()),
        (server) => wait(() => server.close()),
      )
      yield* wait(() => copy.stop())
      yield* Effect.andThen(running.withdraw("first", 60), running.stop)
      yield* wait(() => primary.stop().then(() => copy.replace(primary)))

      service.advance(20 * MINUTE)
      const onCopy = yield* service.start()
      assert.deepEqual(yield* onCopy.withdraw("second", 60), { balance: 100, paid: [60], parked: ["reserve held"] })
      assert.deepEqual(yield* onCopy.hold, { cause: "left_open", payouts: true, networks: [] })
    }),
  )
})

describe("where nothing would wait, a long crash starts no hold", () => {
  it.live("for a ledger without payouts, nor for the payouts of a later release", () =>
    Effect.gen(function* () {
      const service = yield* makeService("SQLite", { hasPayouts: false })
      yield* (yield* service.open(100)).kill
      service.advance(60 * MINUTE)
      const restarted = yield* service.start()
      service.deposit(5)
      yield* restarted.until({ balance: 105 })
      assert.isEmpty(yield* restarted.faults)
      yield* restarted.stop

      const later = yield* makeService("SQLite", { hasLedger: false })
      later.use(service.database())
      assert.deepInclude(yield* (yield* later.start({ resources: {} })).withdraw("first", 5), { paid: [5] })
    }),
  )

  it.live("for calls about events without a key", () =>
    Effect.gen(function* () {
      const service = yield* makeService("SQLite", { hasLedger: false })
      const first = yield* service.open(100)
      yield* Effect.andThen(first.withdraw("first", 1, null), first.kill)
      service.advance(60 * MINUTE)
      const restarted = yield* service.start()
      assert.deepInclude(yield* restarted.withdraw("second", 2, null), { paid: [1, 2], parked: [] })
      assert.isEmpty(yield* restarted.faults)
    }),
  )
})

describe("pg_restore", { tags: ["PostgreSQL"] }, () => {
  const REPLACED = { cause: "tables_replaced", payouts: true, networks: ["test"] }

  it.live("holds payouts and ledgers, however young the dump is, until a generation has started", () =>
    Effect.gen(function* () {
      const service = yield* makeService("PostgreSQL")
      const lost = yield* service.open(100)
      service.bank.isDown = true
      yield* Effect.andThen(lost.emit("first", 60), lost.stop)
      const putBack = yield* dump(service.place)
      service.bank.isDown = false
      const again = yield* service.start()
      service.deposit(5)
      yield* Effect.andThen(again.until({ balance: 45, paid: [60] }), again.stop)
      yield* putBack()

      // A restore that starts no generation does not hide it.
      yield* service.restore(yield* backUp(service.database()), "auto")
      const onCopy = yield* service.start()
      assert.deepEqual((yield* onCopy.withdraw("second", 40)).paid, [60])
      yield* onCopy.untilPaused
      assert.deepEqual(yield* onCopy.hold, REPLACED)
      assert.include(yield* onCopy.refusal(), "restore --new-generation")
      yield* onCopy.stop

      yield* service.restore(yield* backUp(service.database()), "new-generation")
      const restored = yield* service.start()
      yield* restored.until({ paid: [60], parked: ["pay restored", "pay restored"] })
      assert.deepEqual(yield* restored.hold, { ...REPLACED, cause: "restored" })
    }),
  )

  it.live("for a planned move is released at once, and for good", () =>
    Effect.gen(function* () {
      const service = yield* makeService("PostgreSQL")
      yield* (yield* service.open(100)).stop
      const url = yield* newDatabase
      yield* (yield* dump(service.place))(url)
      service.use(onPostgres(url))
      const moved = yield* service.start()
      assert.deepEqual(yield* moved.hold, REPLACED)
      yield* moved.resources.releaseHold({ nothingLost: true })
      service.deposit(5)
      yield* Effect.andThen(moved.until({ balance: 105 }), moved.stop)
      assert.deepEqual(yield* (yield* service.start()).withdraw("first", 10), { balance: 95, paid: [10], parked: [] })
    }),
  )

  it.live("is noticed if its dump was made right after a move", () =>
    Effect.gen(function* () {
      const service = yield* makeService("PostgreSQL")
      yield* (yield* service.open(100)).stop
      const file = yield* backUp(service.database())
      const url = yield* newDatabase
      service.use(onPostgres(url))
      yield* service.restore(file, "move")
      yield* (yield* dump(url))()
      assert.deepEqual(yield* (yield* service.start()).hold, REPLACED)
    }),
  )

  it.live("of an event store holds them too, and names the guide's steps", () =>
    Effect.gen(function* () {
      const storeUrl = yield* newDatabase
      const service = yield* makeService("SQLite", { storeUrl })
      const lost = yield* service.open(100)
      const putBack = yield* dump(storeUrl)
      yield* Effect.andThen(lost.withdraw("first", 100), lost.stop)
      yield* putBack()

      const restored = yield* service.start()
      assert.deepEqual(yield* restored.withdraw("second", 100), { balance: 100, paid: [100], parked: ["reserve held"] })
      assert.deepEqual(yield* restored.hold, { ...REPLACED, cause: "event_store_replaced" })
      assert.include(yield* restored.refusal(), "Only your own tables were restored")
      yield* restored.enter("first", -100)
      yield* restored.resources.releaseHold({ nothingLost: true })
      yield* restored.until({ balance: 0, paid: [100], parked: [] })
    }),
  )

  it.live("of an event store is not explained by the release of a long crash", () =>
    Effect.gen(function* () {
      const storeUrl = yield* newDatabase
      const service = yield* makeService("SQLite", { storeUrl })
      yield* (yield* service.open(100)).kill
      yield* (yield* dump(storeUrl))()
      service.advance(20 * MINUTE)
      const { resources } = yield* service.start()
      assert.deepInclude(yield* resources.hold, { cause: "left_open" })
      assert.deepInclude((yield* resources.releaseHold({ nothingLost: true })).hold, { cause: "event_store_replaced" })
    }),
  )

  it.live("of an event store under a running process is noticed before the next payout", () =>
    Effect.gen(function* () {
      const storeUrl = yield* newDatabase
      const service = yield* makeService("SQLite", { storeUrl })
      const running = yield* service.open(100)
      const putBack = yield* dump(storeUrl)
      yield* Effect.andThen(running.withdraw("first", 100), putBack())
      assert.deepEqual((yield* running.withdraw("second", 100)).paid, [100])
    }),
  )
})
