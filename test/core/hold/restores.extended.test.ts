/* After a restore or failover, nothing is paid until an operator has stated that the books are right. */
import { assert, describe, it } from "@effect/vitest"
import { Deferred, Effect } from "effect"
import { postgres } from "../../support/postgres.ts"
import { allTransfers } from "../../support/scripted-network.ts"
import { describeEachDatabase } from "../../support/suites/databases.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { backUp, onNewPostgres } from "../storage/backup/databases.ts"
import { makeService, MINUTE } from "./service.ts"

describeEachDatabase("the hold of a restore on %s", (name) => {
  it.live("keeps a balance from being withdrawn again, even if the backup has no withdrawal yet", () =>
    Effect.gen(function* () {
      const service = yield* makeService(name, { hasLedger: false })
      const lost = yield* service.open(100)
      const restoreAll = yield* service.backUpAll
      yield* lost.withdraw("first", 100)
      yield* Effect.andThen(lost.kill, restoreAll)

      const restored = yield* service.start()
      assert.deepEqual(yield* restored.withdraw("second", 100), { balance: 100, paid: [100], parked: ["reserve held"] })
      const [fault, ...others] = yield* restored.faults
      assert.deepInclude(fault, { cause: "on_hold", severity: "critical" })
      assert.match(fault!.text, /restored from a backup\. Records may be missing since \d{4}-/)
      assert.include(fault!.remedy, "pause any withdrawals that do not go through this database's actions")
      assert.isEmpty(others)

      yield* restored.enter("first", -100)
      assert.deepInclude(yield* restored.resources.releaseHold(), { released: true, hold: null })
      yield* restored.until({ balance: 0, paid: [100], parked: [] })
      const { entries } = yield* restored.audit.entries({ last: 1 })
      assert.deepInclude(entries[0], { operation: "releaseHold", outcome: "SUCCEEDED" })
    }),
  )

  it.live("ends in two steps, and no restart, retry or early release gets past it", () =>
    Effect.gen(function* () {
      const service = yield* makeService(name)
      const lost = yield* service.open(100)
      service.bank.isDown = true
      yield* lost.emit("in the backup", 60)
      yield* waitFor(
        "the payout waits",
        lost.actions.list({ action: "pay" }),
        ({ deliveries }) => deliveries.length > 0,
      )
      const restoreAll = yield* service.backUpAll
      service.bank.isDown = false
      service.deposit(50)
      yield* lost.until({ balance: 90, paid: [60] })
      yield* lost.withdraw("after the backup", 70)
      yield* Effect.andThen(lost.kill, restoreAll)

      const first = yield* service.start()
      const held = { balance: 40, paid: [60, 70], parked: ["pay restored", "reserve held"] }
      assert.deepEqual(yield* first.withdraw("new", 20), held)
      yield* first.stop
      const { actions, resources, ...restored } = yield* service.start()
      yield* restored.untilPaused
      yield* resources.resumeNetwork("test")
      assert.deepEqual(yield* restored.hold, { cause: "restored", payouts: true, networks: ["test"] })
      assert.include(yield* restored.refusal(), "first run `blockwatcher release --reading`")
      assert.include(yield* restored.refusal({ nothingLost: true }), "first run `blockwatcher release --reading`")
      assert.deepEqual(yield* restored.settled, held)

      yield* resources.releaseHold({ reading: true })
      yield* Effect.andThen(restored.untilRead, restored.until({ balance: 90 }))
      assert.match(yield* restored.refusal(), /deliveries are from before the loss.*runtime:\d+ \(parked\)$/)

      // The retried payout must not reach the bank before the release.
      yield* actions.retryAll({ states: ["parked"] })
      yield* restored.until({ balance: 90, paid: [60, 70], parked: ["pay held", "reserve held"] })
      // Only a deliberate cancellation drops a held delivery.
      assert.deepInclude(yield* actions.cancelAll({ states: ["parked"] }), { changed: 0, skipped: 2 })
      yield* actions.cancelAll({ states: ["parked"], action: "pay", code: "held" })
      yield* restored.enter("after the backup", -70)
      yield* resources.releaseHold()
      yield* restored.until({ balance: 0, paid: [60, 70, 20], parked: [] })
    }),
  )

  it.live("does not begin if the database is intact, or is moved", () =>
    Effect.gen(function* () {
      const service = yield* makeService(name)
      const first = yield* service.open(100)
      const old = yield* backUp(service.database())
      yield* Effect.andThen(first.withdraw("first", 10), first.stop)
      service.advance(60 * MINUTE)
      assert.isNull((yield* service.restore(old, "auto")).hold)
      const second = yield* service.start()
      assert.deepEqual(yield* second.withdraw("second", 20), { balance: 70, paid: [10, 20], parked: [] })
      yield* second.stop

      const file = yield* backUp(service.database())
      service.use(name === "SQLite" ? service.database() : yield* onNewPostgres)
      assert.isNull((yield* service.restore(file, "move")).hold)
      assert.isNull(yield* (yield* service.start()).hold)
    }),
  )
})

describe("the hold of a restore", () => {
  const restoreService = Effect.fnUntraced(function* (options = {}) {
    const service = yield* makeService("SQLite", options)
    const lost = yield* service.open(100)
    const restoreAll = yield* service.backUpAll
    service.deposit(50)
    yield* Effect.andThen(lost.kill, restoreAll)
    return service
  })

  it.live("lasts until a network has read up to the head that it saw on resuming, or is paused by the user", () =>
    Effect.gen(function* () {
      const service = yield* restoreService()
      const run = service.feed.run
      const withUnconfirmedBlocks: typeof run = (range) => (given) =>
        run(range)({ ...given, head: (head) => given.head({ ...head, primary: head.primary + 2 }) })
      Object.assign(service.feed, { run: withUnconfirmedBlocks })
      const { resources, ...restored } = yield* service.start()
      yield* resources.releaseHold({ reading: true })
      yield* Effect.andThen(restored.untilRead, restored.until({ balance: 150 }))
      assert.include(yield* restored.refusal(), "network test has finished block 3 of the 5")

      yield* resources.pauseNetwork("test")
      assert.isTrue((yield* resources.releaseHold()).released)
      // The release does not end the user's own pause.
      yield* restored.untilPaused
      assert.deepEqual(
        (yield* restored.faults).map(({ cause }) => cause),
        ["network_paused"],
      )
    }),
  )

  it.live("needs one release where no payouts wait, and that says what is left to do", () =>
    Effect.gen(function* () {
      const restored = yield* (yield* restoreService({ hasPayouts: false })).start()
      yield* restored.untilPaused
      assert.deepEqual(yield* restored.hold, { cause: "restored", payouts: false, networks: ["test"] })
      assert.deepEqual(
        (yield* restored.faults).map(({ cause }) => cause),
        ["on_hold"],
      )
      assert.include((yield* restored.resources.releaseHold()).steps.join(), "blockwatcher reconcile")
      yield* restored.until({ balance: 150 })
    }),
  )

  it.live("stays when the ledger's monitor is deleted, and through a restore over the held database", () =>
    Effect.gen(function* () {
      const service = yield* restoreService()
      const first = yield* service.start()
      yield* first.untilPaused
      yield* first.resources.deleteMonitor("all")
      assert.deepEqual(yield* first.hold, { cause: "restored", payouts: true, networks: ["test"] })
      yield* first.resources.putMonitor(allTransfers(["actions"]))
      yield* first.stop
      yield* service.restore(yield* backUp(service.database()), "auto")
      assert.deepEqual(yield* (yield* service.start()).hold, { cause: "restored", payouts: true, networks: ["test"] })
    }),
  )

  it.live("covers a ledger that the backup lacks, if it is added before the networks start, as by a seed file", () =>
    Effect.gen(function* () {
      const service = yield* makeService("SQLite", { hasPayouts: false })
      const lost = yield* service.open(100)
      yield* lost.resources.deleteMonitor("all")
      yield* Effect.andThen(lost.kill, yield* service.backUpAll)
      const seeded = yield* Deferred.make<void>()
      const restored = yield* service.start({ resources: {}, startAfter: Deferred.await(seeded) })
      assert.isNull(yield* restored.hold)
      yield* restored.resources.putMonitor(allTransfers(["actions"]))
      yield* Deferred.succeed(seeded, undefined)
      assert.deepEqual(yield* restored.hold, { cause: "restored", payouts: false, networks: ["test"] })
    }),
  )

  it.live("is not ended by the release of a long crash during it", () =>
    Effect.gen(function* () {
      const service = yield* restoreService()
      yield* (yield* service.start()).kill
      service.advance(20 * MINUTE)
      const restarted = yield* service.start()
      assert.include(yield* restarted.refusal({ reading: true }), "--nothing-lost")
      yield* restarted.resources.releaseHold({ nothingLost: true })
      assert.deepEqual(yield* restarted.hold, { cause: "restored", payouts: true, networks: ["test"] })
    }),
  )
})

describe("a failover", { tags: ["PostgreSQL"] }, () => {
  const makeReplicated = Effect.fnUntraced(function* (options: object) {
    const primary = yield* postgres
    const service = yield* makeService("PostgreSQL", { ...options, url: primary.url("postgres") })
    const running = yield* service.open(100)
    const replica = yield* Effect.acquireRelease(
      wait(() => primary.replica()),
      (server) => wait(() => server.close()),
    )
    const cutReplica = Effect.gen(function* () {
      const [{ lsn }] = (yield* wait(() =>
        primary.execute("postgres", "select pg_current_wal_flush_lsn() as lsn"),
      )) as [{ lsn: string }]
      const replayed = wait(() => replica.execute("postgres", `select 1 where pg_last_wal_replay_lsn() >= '${lsn}'`))
      yield* waitFor("the replica has caught up", replayed, ({ length }) => length > 0)
    })
    const isBack = Effect.isSuccess(Effect.andThen(running.resources.hold, running.actions.counts))
    const failOver = Effect.andThen(
      wait(() => primary.stop().then(() => replica.replace(primary))),
      waitFor("the database answers", isBack, Boolean),
    )
    return {
      service,
      running,
      catchUp: cutReplica,
      cut: Effect.andThen(
        cutReplica,
        wait(() => replica.stop()),
      ),
      failOver,
    }
  })

  it.live("that loses commits holds payouts until the rescan, while credits go on", () =>
    Effect.gen(function* () {
      const { service, running, cut, failOver } = yield* makeReplicated({})
      yield* cut
      yield* running.withdraw("lost", 100)
      service.deposit(5)
      yield* running.until({ balance: 5 })
      yield* failOver

      service.advance(MINUTE)
      yield* running.emit("again", 100)
      yield* running.until({ balance: 105, paid: [100], parked: ["reserve held"] })
      assert.deepEqual(yield* running.hold, { cause: "commits_lost", payouts: true, networks: [] })
      yield* Effect.andThen(running.untilRead, running.enter("lost", -100))
      yield* running.resources.releaseHold()
      yield* running.until({ balance: 5, paid: [100], parked: [] })
    }),
  )

  it.live("that loses nothing holds nothing", () =>
    Effect.gen(function* () {
      const { running, catchUp, failOver } = yield* makeReplicated({ hasLedger: false })
      yield* running.withdraw("first", 10)
      yield* Effect.andThen(catchUp, failOver)
      assert.deepEqual(yield* running.withdraw("second", 20), { balance: 70, paid: [10, 20], parked: [] })
    }),
  )

  it.live("that loses commits does not stop a program whose events have no key", () =>
    Effect.gen(function* () {
      const { service, running, cut, failOver } = yield* makeReplicated({ hasLedger: false })
      yield* cut
      yield* running.withdraw("lost", 1, null)
      yield* failOver
      service.advance(MINUTE)
      assert.deepInclude(yield* running.withdraw("later", 2, null), { paid: [1, 2], parked: [] })
      assert.isNull(yield* running.hold)
    }),
  )
})
