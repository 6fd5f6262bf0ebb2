/* A wait moves between a network and its ledgers. Both configurations are safe, so no payment may come early. */
import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger, References, Schema } from "effect"
import { NO_ENTITIES } from "../../../../core/actions/store/no-entities.ts"
import { Activity, Blockwatcher, Resources, Storage } from "../../../../core/index.ts"
import { endOf, type LateBatch, SinkPlugin, type SourceRun } from "../../../../core/plugin/index.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import evmRpc from "../../../../plugins/sources/evm-rpc/index.ts"
import { describeRestore } from "../../../../server/cli/commands/maintenance/restore-report.ts"
import { anvil } from "../../../support/anvil.ts"
import { HOUR_MS } from "../../../support/constants.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { backUp, newPath, onNewPostgres, onSqlite, type TestDatabase } from "../../storage/backup/databases.ts"
import { CUSTOMER, fork, mine, networkOn, type Parts, pay, Recipient, seedOf, start } from "./recipients.ts"

/** The wait in blocks, which is also how far the finalized block trails the head. */
const WAIT = 4
const LEDGER = { id: "ledger", module: "host:ledger", config: {} }

const setUp = Effect.fnUntraced(function* (given?: TestDatabase) {
  const database = given ?? onSqlite(yield* newPath)
  const node = yield* anvil(["--slots-in-an-epoch", `${WAIT / 2}`])
  const [seen, ledger, credit] = [new Recipient(node), new Recipient(node), new Recipient(node)]
  const startWith = (network: number | "finalized", own?: Parameters<Recipient["sink"]>[1], more?: Partial<Parts>) =>
    start(node, database, {
      network: { confirmations: network },
      sinks: [seen.sink("seen"), ledger.sink("ledger", own)],
      actions: [credit.action("credit", own)],
      ...more,
    })
  /** Mines blocks, after which the sink and the action must get exactly these payments, none of them early. */
  const expectAfter = Effect.fnUntraced(function* (blocks: number, ...expected: ReadonlyArray<string>) {
    yield* mine(node, blocks)
    for (const { words, depths } of [ledger, credit]) {
      yield* waitFor("the payments are credited", Effect.succeed(words), ({ length }) => length >= expected.length)
      assert.deepStrictEqual(words, [...expected])
      assert.isAtLeast(Math.min(...depths), WAIT)
    }
  })
  const payTwice = Effect.all([pay(node, 1), pay(node, 2), seen.has("+1", "+2")])
  const expectBoth = Effect.andThen(expectAfter(WAIT - 1, "+1"), expectAfter(1, "+1", "+2"))
  return { node, database, seen, ledger, credit, startWith, expectAfter, payTwice, expectBoth }
})

/** A source that keeps back the events of a run, and emits those of the run before late, as an audit does. */
const lateSource = () => {
  const missed: Array<Omit<LateBatch, "interests">> = []
  let isPolling = true
  const withLateEvents = Effect.fnUntraced(function* <Selector>(run: SourceRun<Selector>) {
    for (const batch of missed.splice(0)) yield* run.late({ ...batch, interests: (yield* run.interests).version })
    if (!isPolling) return yield* Effect.never
    const emit: typeof run.emit = (batch) =>
      Effect.map(
        run.emit({ ...batch, events: [] }),
        () => void missed.push({ events: batch.events, resume: batch.resume }),
      )
    return { ...run, emit }
  })
  const plugin: typeof evmRpc = {
    ...evmRpc,
    make: (config) =>
      Effect.map(evmRpc.make(config), (source) => ({
        ...source,
        run: (run) => Effect.flatMap(withLateEvents(run), source.run),
      })),
  }
  const eventCount = Effect.sync(() => missed.flatMap(({ events }) => events).length)
  return {
    plugin,
    hasKeptBack: (count: number) => waitFor("the payments are read", eventCount, (found) => found === count),
    stopPolling: Effect.sync(() => void (isPolling = false)),
  }
}

describeEachDatabase("a wait that returns to the network on %s", (name) => {
  it.live("holds after the restore of an older backup", () =>
    Effect.gen(function* () {
      const { database, startWith, payTwice, expectBoth } = yield* setUp(
        name === "SQLite" ? undefined : yield* onNewPostgres,
      )
      yield* (yield* startWith(WAIT)).stop
      const backup = yield* backUp(database)
      const moved = yield* startWith(0, WAIT)
      yield* Effect.andThen(payTwice, moved.stop)
      yield* restore(database, backup, "auto")
      yield* Effect.andThen(startWith(WAIT), expectBoth)
    }),
  )
})

describeEachDatabase("a late find by a process without actions, after the wait has returned, on %s", (name) => {
  const setUpLateFinds = Effect.gen(function* () {
    const parts = yield* setUp(name === "SQLite" ? undefined : yield* onNewPostgres)
    const { node, database, seen, ledger, startWith } = parts
    const { plugin, hasKeptBack } = lateSource()
    const moved = yield* startWith(0, WAIT, { plugins: [plugin] })
    yield* Effect.all([pay(node, 1), pay(node, 2), hasKeptBack(2), moved.stop])
    yield* (yield* startWith(WAIT)).stop
    // A database of 0.9.0 has no announcements, so the next process cannot store matches for its action.
    yield* Effect.gen(function* () {
      const { em } = yield* (yield* Storage).orm(NO_ENTITIES)
      const forget = "delete from blockwatcher_known_actions where action like 'process %'"
      yield* Effect.promise(() => em.getConnection().execute(forget))
    }).pipe(Effect.scoped, Effect.provide(database.storage))
    const resources = { sinks: [seen.sink("seen"), ledger.sink("ledger")] }
    const untilFound = Activity.use(({ unconfirmed }) =>
      waitFor("both are found", unconfirmed(["net"]), (all) =>
        all.some(({ sink, count }) => sink === "actions" && count === 2),
      ),
    )
    yield* Resources.use(({ pauseSink }) => pauseSink("actions")).pipe(
      Effect.andThen(untilFound),
      Effect.provide(Blockwatcher.layer({ storage: database.storage, plugins: [plugin], resources })),
    )
    return parts
  })

  it.live("reaches an action once it is confirmed, and not at all if it is orphaned first", () =>
    Effect.gen(function* () {
      const { node, startWith, expectAfter } = yield* setUpLateFinds
      yield* Effect.all([startWith(WAIT), expectAfter(WAIT - 1, "+1")])
      yield* Effect.all([fork(node, WAIT), pay(node, 3), expectAfter(WAIT, "+1", "+3")])
    }),
  )

  it.live("is retracted at an action after a restore, because the lost database may have sent it", () =>
    Effect.gen(function* () {
      const { node, database, ledger, credit, startWith, expectBoth } = yield* setUpLateFinds
      const backup = yield* backUp(database)
      const lost = yield* startWith(WAIT)
      yield* Effect.all([expectBoth, lost.stop, fork(node, WAIT + 2)])
      yield* Effect.andThen(restore(database, backup, "new-generation"), startWith(WAIT))
      for (const { words } of [ledger, credit]) {
        yield* waitFor("both are retracted", Effect.succeed(words), ({ length }) => length >= 4)
        assert.sameMembers(words.slice(2), ["-1", "-2"])
      }
    }),
  )
})

describe("a wait that returns to the network", () => {
  it.live.each([
    { before: WAIT, network: WAIT, own: undefined },
    { before: "finalized", network: "finalized", own: undefined },
    { before: { net: WAIT }, network: WAIT, own: { net: 1 } },
  ] as const)("holds across restarts: %j", ({ before, network, own }) =>
    Effect.gen(function* () {
      const { startWith, payTwice, expectBoth } = yield* setUp()
      const moved = yield* startWith(0, before)
      yield* Effect.andThen(payTwice, moved.stop)
      yield* (yield* startWith(network, own)).stop
      yield* Effect.andThen(startWith(network, own), expectBoth)
    }),
  )

  it.live("holds while the network's plugin is not loaded", () =>
    Effect.gen(function* () {
      const { database, seen, ledger, startWith, payTwice, expectBoth } = yield* setUp()
      const moved = yield* startWith(0, WAIT)
      yield* Effect.andThen(payTwice, moved.stop)
      yield* (yield* startWith(WAIT)).stop
      const sinks = [seen.sink("seen"), ledger.sink("ledger")]
      yield* Resources.use(({ networks }) =>
        waitFor("the source has failed", networks, ([net]) => net?.state === "FAILED"),
      ).pipe(Effect.provide(Blockwatcher.layer({ storage: database.storage, plugins: [], resources: { sinks } })))
      yield* Effect.andThen(startWith(WAIT), expectBoth)
    }),
  )

  it.live("credits no payment that is orphaned meanwhile", () =>
    Effect.gen(function* () {
      const { node, startWith, payTwice, expectAfter } = yield* setUp()
      const moved = yield* startWith(0, WAIT)
      yield* Effect.all([payTwice, moved.stop, startWith(WAIT), expectAfter(WAIT - 1, "+1")])
      yield* Effect.all([fork(node, WAIT), pay(node, 3), expectAfter(WAIT, "+1", "+3")])
    }),
  )

  it.live("holds when the network is put just before the sink", () =>
    Effect.gen(function* () {
      const { node, startWith, payTwice, expectBoth } = yield* setUp()
      const { resources } = yield* startWith(0, WAIT)
      yield* Effect.all([payTwice, resources.putNetwork(networkOn(node, WAIT)), resources.putSink(LEDGER), expectBoth])
    }),
  )

  it.live("holds when the sink is updated first, while the network is paused", () =>
    Effect.gen(function* () {
      const { startWith, payTwice, expectBoth } = yield* setUp()
      const { resources } = yield* startWith(0, WAIT)
      yield* Effect.all([
        payTwice,
        resources.pauseNetwork("net"),
        resources.updateSink({ id: "ledger", confirmations: null }),
      ])
      yield* Effect.all([
        resources.updateNetwork({ id: "net", config: { confirmations: WAIT } }),
        resources.resumeNetwork("net"),
        expectBoth,
      ])
    }),
  )

  it.live("holds for the payments that come while the seeds are being applied", () =>
    Effect.gen(function* () {
      const { node, seen, startWith, expectAfter } = yield* setUp()
      const paid: Array<string> = []
      const slow = SinkPlugin.make({
        name: "slow",
        config: Schema.Struct({}),
        make: Effect.fnUntraced(function* () {
          yield* pay(node, paid.push(`+${paid.length + 1}`))
          yield* seen.has(...paid)
          return { timeoutMs: 1000, deliver: () => Effect.void }
        }),
      })
      const { resources } = yield* startWith(0, WAIT, { plugins: [evmRpc, slow] })
      yield* resources.applySeeds([
        seedOf("network", networkOn(node, WAIT)),
        seedOf("sink", LEDGER),
        seedOf("sink", { id: "slow", module: "slow", config: {} }),
      ])
      assert.isNotEmpty(paid)
      yield* expectAfter(WAIT, ...paid)
    }),
  )

  it.live("holds for a backfill, which waits until its range is confirmed", () =>
    Effect.gen(function* () {
      const { node, seen, startWith, payTwice, expectAfter } = yield* setUp()
      const first = yield* startWith(0, WAIT, { sinks: [seen.sink("seen")], actions: [] })
      yield* Effect.all([payTwice, first.stop, mine(node, WAIT - 1)])
      const { resources } = yield* startWith(WAIT)
      yield* resources.backfillMonitor("deposits", { from: 1, sinks: ["ledger", "actions"] })
      yield* waitFor("the backfill waits", resources.backfills, (jobs) =>
        jobs.some((job) => /block 2 is not confirmed yet/.test(`${job.waitingFor}`)),
      )
      yield* expectAfter(1, "+1", "+2")
    }),
  )

  it.live("holds through a recheck and a rewind", () =>
    Effect.gen(function* () {
      const { startWith, payTwice, expectBoth, seen } = yield* setUp()
      const moved = yield* startWith(0, WAIT)
      yield* Effect.andThen(payTwice, moved.stop)
      const { resources } = yield* startWith(WAIT)
      yield* resources.recheckNetwork("net", { from: 1 })
      yield* resources.rewindNetwork("net", endOf(1))
      yield* Effect.andThen(seen.has("+1", "+2", "-2"), expectBoth)
    }),
  )

  it.live("holds for the payments to an address that joins its list afterwards", () =>
    Effect.gen(function* () {
      const { node, startWith, expectBoth } = yield* setUp()
      const { resources } = yield* startWith(0, WAIT)
      yield* resources.putList({ id: "ours", values: [] })
      const selector = { kind: "native_transfer", depth: "transaction", to: { list: "ours" } }
      yield* resources.putMonitor({ id: "deposits", network: "net", selector, sinks: ["seen", "ledger", "actions"] })
      yield* Effect.andThen(pay(node, 1), pay(node, 2))
      yield* waitFor("both are read", resources.networks, ([net]) => net?.checkpoint?.cursor.primary === 2)
      yield* Effect.all([resources.putNetwork(networkOn(node, WAIT)), resources.putSink(LEDGER)])
      yield* resources.changeList("ours", { add: [CUSTOMER], since: new Date(Date.now() - HOUR_MS) })
      yield* expectBoth
    }),
  )

  it.live.each([{}, { gate: { type: "edge", by: "value" } }] as const)(
    "holds for a late find in an earlier block: %j",
    (keys) =>
      Effect.gen(function* () {
        const { node, startWith, expectBoth } = yield* setUp()
        const { plugin, hasKeptBack } = lateSource()
        yield* mine(node, WAIT)
        const first = yield* startWith(WAIT, undefined, keys)
        yield* waitFor("a block is read", first.resources.networks, ([net]) => net?.checkpoint?.cursor.primary === 0)
        const moved = yield* Effect.andThen(first.stop, startWith(0, WAIT, { ...keys, plugins: [plugin] }))
        yield* Effect.all([pay(node, 1), pay(node, 2), hasKeptBack(2)])
        yield* Effect.all([moved.stop, startWith(WAIT, undefined, { ...keys, plugins: [plugin] }), expectBoth])
      }),
  )
})

describe("a wait of the network that stays or shrinks", () => {
  it.live.each([WAIT, WAIT - 1])("holds back no late payment while no node has answered after a restart: %i", (wait) =>
    Effect.gen(function* () {
      const { node, startWith, expectAfter } = yield* setUp()
      const { plugin, hasKeptBack, stopPolling } = lateSource()
      const first = yield* startWith(WAIT, undefined, { plugins: [plugin] })
      yield* Effect.all([pay(node, 1), mine(node, WAIT), hasKeptBack(1), first.stop, stopPolling])
      yield* Effect.andThen(startWith(wait, undefined, { plugins: [plugin] }), expectAfter(1, "+1"))
    }),
  )
})

describe("a wait that a second process moves", { tags: ["PostgreSQL"] }, () => {
  it.live("to the network holds at the first, which owns that", () =>
    Effect.gen(function* () {
      const { startWith, payTwice, expectBoth } = yield* setUp(yield* onNewPostgres)
      const { resources } = yield* startWith(0, WAIT)
      yield* Effect.andThen(payTwice, startWith(WAIT))
      yield* waitFor("the first has the change", resources.sinks, (sinks) => sinks.every((sink) => !sink.confirmations))
      yield* expectBoth
    }),
  )

  it.live("to an action holds at the first, whose version of that action has none", () =>
    Effect.gen(function* () {
      const { startWith, payTwice, expectAfter } = yield* setUp(yield* onNewPostgres)
      const first = yield* startWith(WAIT)
      yield* waitFor("the first runs the network", first.resources.networks, ([net]) => net?.state === "RUNNING")
      yield* Effect.all([
        startWith(0, WAIT),
        payTwice,
        expectAfter(WAIT - 1, "+1"),
        first.stop,
        expectAfter(1, "+1", "+2"),
      ])
    }),
  )
})

describe("a wait of the network that a second process lowers", () => {
  it.live("is kept as it was before the first step, only for actions, and only on the program's own networks", () =>
    Effect.gen(function* () {
      const { node, credit, startWith, payTwice } = yield* setUp()
      const lines: Array<string> = []
      const logger = Logger.layer([Logger.make(({ message }) => lines.push(`${message}`))])
      const logged = <A, E, R>(effect: Effect.Effect<A, E, R>) => Effect.provide(effect, logger)
      const first = yield* logged(startWith(1))
      yield* waitFor("the first runs the network", first.resources.networks, ([net]) => net?.state === "RUNNING")
      const second = yield* startWith(1)
      for (const wait of [WAIT, 2, 0]) {
        for (const id of ["net", "later"]) yield* second.resources.putNetwork({ ...networkOn(node, wait), id })
        // A change of its own makes the first load those of the second.
        yield* logged(first.resources.putList({ id: `list-${wait}`, values: [] }))
      }
      assert.deepStrictEqual(
        lines.filter((line) => line.includes("has lowered")),
        [
          "another process has lowered the confirmations of network net; this program's actions keep 4 until it restarts",
        ],
      )
      yield* Effect.all([
        second.stop,
        payTwice,
        mine(node, WAIT - 1),
        credit.has("+1"),
        mine(node, 1),
        credit.has("+1", "+2"),
      ])
      assert.deepStrictEqual(credit.depths, [WAIT, WAIT])
    }),
  )
})

describe("a change that releases waiting matches", () => {
  it.live("is counted in the plan, unless the wait only moves or grows", () =>
    Effect.gen(function* () {
      const { node, startWith, payTwice } = yield* setUp()
      const { resources } = yield* startWith(0, WAIT)
      yield* payTwice
      for (const [network, confirmations, when] of [
        [0, undefined, "at once"],
        [0, { net: 1 }, "after 1 confirmation"],
        [2, 1, "after 2 confirmations"],
        [0, "safe", "when their blocks are safe"],
        [WAIT, undefined, null],
        [0, WAIT + 1, null],
      ] as const) {
        const seeds = [seedOf("network", networkOn(node, network)), seedOf("sink", { ...LEDGER, confirmations })]
        const neverWaited = seedOf("sink", { id: "seen", module: "host:seen", config: {}, buffer: "DURABLE" })
        const { warnings } = yield* resources.applySeeds([...seeds, neverWaited], { dryRun: true })
        const told = `after this change, sink ledger gets 2 waiting matches of network net ${when}, instead of after 4 confirmations`
        assert.deepStrictEqual(warnings, when === null ? [] : [told])
      }
    }),
  )

  it.live("is in the plan also while no match waits, for each sink and action that stays in use", () =>
    Effect.gen(function* () {
      const { node, startWith, ledger } = yield* setUp()
      const { resources } = yield* startWith(WAIT, undefined, { sinks: [ledger.sink("ledger", WAIT + 1)] })
      const warningsOf = (...seeds: ReadonlyArray<ReturnType<typeof seedOf>>) =>
        Effect.map(resources.applySeeds(seeds, { dryRun: true }), ({ warnings }) => warnings.join("\n"))
      assert.strictEqual(
        yield* warningsOf(seedOf("sink", LEDGER)),
        "after this change, sink ledger gets the matches of network net after 4 confirmations, instead of after 5 confirmations",
      )
      assert.strictEqual(
        yield* warningsOf(seedOf("network", networkOn(node, 0))),
        "after this change, action credit gets the matches of network net at once, instead of after 4 confirmations",
      )
      yield* resources.updateMonitor({ id: "deposits", sinks: ["actions"] })
      assert.notInclude(yield* warningsOf(seedOf("sink", LEDGER)), "instead of")
    }),
  )

  it.live("is named by a restore, which keeps a later network that relied on the sink's wait", () =>
    Effect.gen(function* () {
      const { node, database, startWith } = yield* setUp()
      yield* (yield* startWith(WAIT)).stop
      const backup = yield* backUp(database)
      const { resources, stop } = yield* startWith(WAIT)
      yield* resources.putNetwork({ ...networkOn(node, 0), id: "later" })
      yield* Effect.andThen(resources.putSink({ ...LEDGER, confirmations: { net: 0, later: WAIT } }), stop)
      const report = Effect.map(restore(database, backup, "auto"), (restored) => [...describeRestore(restored)].join())
      assert.match(yield* report, /Warning: the confirmations of these are again as in the backup.*: sinks\/ledger\./)
      assert.notInclude(yield* report, "confirmations")
    }),
  )

  it.live("is told when an action has lost its confirmations", () =>
    Effect.gen(function* () {
      const { startWith, payTwice, credit } = yield* setUp()
      const first = yield* startWith(0, WAIT)
      yield* Effect.andThen(payTwice, first.stop)
      const lines: Array<unknown> = []
      yield* startWith(0, WAIT, { actions: [credit.action("credit")] }).pipe(
        Effect.provide(Logger.layer([Logger.make(({ message }) => lines.push(message))])),
        Effect.provideService(References.MinimumLogLevel, "Info"),
      )
      assert.include(lines.join("\n"), "action credit gets 2 waiting matches of network net at once.")
    }),
  )
})
