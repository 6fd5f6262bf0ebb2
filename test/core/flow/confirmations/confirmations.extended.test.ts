import { assert, describe, it } from "@effect/vitest"
import { Effect, Logger, References } from "effect"
import { Action } from "../../../../core/index.ts"
import { anvil } from "../../../support/anvil.ts"
import { describeEachDatabase } from "../../../support/suites/databases.ts"
import { waitFor } from "../../../support/wait.ts"
import { newPath, onNewPostgres, onSqlite } from "../../storage/backup/databases.ts"
import { deposits, fork, mine, pay, Recipient, start } from "./recipients.ts"

const newSqlite = Effect.map(newPath, onSqlite)

describeEachDatabase("confirmations on %s", (name) => {
  const newDatabase = name === "SQLite" ? newSqlite : onNewPostgres

  it.live("a sink and an action get a payment when it is deep enough, and hear only of deeper forks", () =>
    Effect.gen(function* () {
      const node = yield* anvil()
      const [seen, ledger, show, credit] = [1, 2, 3, 4].map(() => new Recipient(node))
      yield* start(node, yield* newDatabase, {
        sinks: [seen!.sink("seen"), ledger!.sink("ledger", 3)],
        actions: [show!.action("show"), credit!.action("credit", { net: 3 })],
      })
      const allHave = (some: ReadonlyArray<Recipient | undefined>, ...words: ReadonlyArray<string>) =>
        Effect.forEach(some, (one) => one!.has(...words))

      yield* Effect.andThen(pay(node, 1), mine(node, 2))
      yield* allHave([seen, show], "+1")
      yield* fork(node, 3)
      yield* allHave([seen, show], "+1", "-1")

      yield* Effect.andThen(pay(node, 2), mine(node, 2))
      yield* allHave([seen, show], "+1", "-1", "+2")
      yield* mine(node, 1)
      yield* allHave([ledger, credit], "+2")
      assert.deepStrictEqual([ledger!.depths, credit!.depths], [[3], [3]])
      assert.deepStrictEqual([ledger!.ids.get("2"), credit!.ids.get("2")], [seen!.ids.get("2"), seen!.ids.get("2")])

      yield* fork(node, 4)
      yield* allHave([ledger, credit], "+2", "-2")
    }),
  )

  it.live("what waits outlasts a stop, and is not dropped by a deletion unless that discards it", () =>
    Effect.gen(function* () {
      const [node, database] = [yield* anvil(), yield* newDatabase]
      const [seen, ledger] = [new Recipient(node), new Recipient(node)]
      const sinks = [seen.sink("seen"), ledger.sink("ledger", 5)]
      const first = yield* start(node, database, { sinks })
      yield* Effect.andThen(pay(node, 1), pay(node, 2))
      yield* seen.has("+1", "+2")
      yield* first.stop

      // The second payment is orphaned while nothing runs, and the chain grows beyond the wait of both.
      yield* Effect.andThen(fork(node, 1), mine(node, 10))
      const { resources } = yield* start(node, database, { sinks })
      yield* pay(node, 3)
      yield* seen.has("+1", "+2", "-2", "+3")
      yield* ledger.has("+1")

      const refusal = yield* Effect.flip(resources.deleteMonitor("deposits"))
      assert.include(refusal.message, "has 1 delivery that waits for confirmations")
      yield* resources.deleteMonitor("deposits", { discard: true })
      yield* resources.deleteSink("ledger")
    }),
  )
})

describe("confirmations", () => {
  it.live("a sink waits for the finalized block, also for longer than the journal", () =>
    Effect.gen(function* () {
      // The finalized block is two epochs before the head.
      const node = yield* anvil(["--slots-in-an-epoch", "5"])
      const [seen, ledger] = [new Recipient(node), new Recipient(node)]
      const sinks = [seen.sink("seen"), ledger.sink("ledger", "finalized")]
      yield* start(node, yield* newSqlite, { sinks, network: { journalDepth: 2 } })
      yield* Effect.andThen(pay(node, 1), mine(node, 8))
      yield* seen.has("+1")
      yield* fork(node, 9)
      yield* Effect.andThen(pay(node, 2), mine(node, 9))
      yield* seen.has("+1", "-1", "+2")
      yield* mine(node, 1)
      yield* ledger.has("+2")
      assert.deepStrictEqual(ledger.depths, [10])
    }),
  )

  it.live("the network's own confirmations count towards those of a sink", () =>
    Effect.gen(function* () {
      const node = yield* anvil()
      const [same, more] = [new Recipient(node), new Recipient(node)]
      const sinks = [same.sink("same", 4), more.sink("more", 6)]
      yield* start(node, yield* newSqlite, { sinks, network: { confirmations: 4 } })
      yield* Effect.andThen(pay(node, 1), mine(node, 4))
      yield* same.has("+1")
      yield* mine(node, 2)
      yield* more.has("+1")
      assert.deepStrictEqual([same.depths, more.depths], [[4], [6]])
    }),
  )

  it.live("a map without the network is a fault, and its correction releases what waits without a new block", () =>
    Effect.gen(function* () {
      const node = yield* anvil()
      const ledger = new Recipient(node)
      const { resources, troubles } = yield* start(node, yield* newSqlite, {
        sinks: [ledger.sink("ledger", { btc: 5 })],
      })
      yield* Effect.all([pay(node, 1), mine(node, 2), pay(node, 2)])
      const [trouble] = yield* waitFor("there is a trouble", troubles, (all) => all.length > 0)
      assert.deepInclude(trouble, {
        cause: "confirmations_unknown",
        detail: "the confirmations of sink ledger have no value for net",
      })
      assert.isEmpty(ledger.words)

      const sink = { id: "ledger", module: "host:ledger", config: {} }
      yield* resources.putSink({ ...sink, confirmations: { net: 2 } })
      yield* ledger.has("+1")
      yield* resources.putSink(sink)
      yield* pay(node, 3)
      yield* ledger.has("+1", "+2", "+3")
    }),
  )

  it.live("the removal of a sink's confirmations releases what waits, with a warning", () =>
    Effect.gen(function* () {
      const node = yield* anvil()
      const [seen, ledger] = [new Recipient(node), new Recipient(node)]
      const warnings: Array<string> = []
      const logger = Logger.make(({ logLevel, message, fiber }) => {
        const { network, sink } = fiber.getRef(References.CurrentLogAnnotations)
        if (logLevel === "Warn" && sink !== undefined) warnings.push(`${network} ${sink}: ${message}`)
      })
      const sinks = [seen.sink("seen"), ledger.sink("ledger", 3)]
      const { resources } = yield* Effect.provide(start(node, yield* newSqlite, { sinks }), Logger.layer([logger]))
      yield* Effect.all([pay(node, 1), mine(node, 2), pay(node, 2), seen.has("+1", "+2"), ledger.has("+1")])
      assert.isEmpty(warnings)

      yield* resources.putSink({ id: "ledger", module: "host:ledger", config: {} })
      yield* ledger.has("+1", "+2")
      assert.lengthOf(warnings, 1)
      assert.match(warnings[0]!, /^net ledger: the matches that waited from block 4 on are released at once/)
    }),
  )

  it.live("what waits is confirmed without an enabled monitor, and is kept for an action that was renamed", () =>
    Effect.gen(function* () {
      const [node, database] = [yield* anvil(), yield* newSqlite]
      const [seen, ledger, credit] = [new Recipient(node), new Recipient(node), new Recipient(node)]
      const sinks = [seen.sink("seen"), ledger.sink("ledger", 3)]
      const startWith = (action: string) => start(node, database, { sinks, actions: [credit.action(action, 3)] })
      const first = yield* startWith("credit")
      yield* Effect.andThen(pay(node, 1), seen.has("+1"))
      yield* first.stop

      const renamed = yield* startWith("book")
      yield* renamed.resources.putMonitor({ ...deposits, sinks: ["seen", "ledger", "actions"], enabled: false })
      yield* Effect.andThen(mine(node, 3), ledger.has("+1"))
      yield* waitFor("it is confirmed for the old name", renamed.unconfirmed, (all) => all.length === 0)
      yield* renamed.stop
      assert.isEmpty(credit.words)

      yield* Effect.andThen(startWith("credit"), credit.has("+1"))
    }),
  )

  it.live("an action that is renamed with its monitor gets what waited, also after a further start", () =>
    Effect.gen(function* () {
      const [node, database] = [yield* anvil(), yield* newSqlite]
      const [seen, credit] = [new Recipient(node), new Recipient(node)]
      const startAs = (monitor: string) =>
        start(node, database, { monitor, sinks: [seen.sink("seen")], actions: [credit.action(monitor, 3, monitor)] })
      const first = yield* startAs("old")
      yield* pay(node, 1)
      yield* Effect.andThen(seen.has("+1"), first.stop)
      yield* (yield* startAs("new")).stop
      yield* startAs("new")
      yield* mine(node, 3)
      yield* credit.has("+1")
      assert.deepStrictEqual(credit.depths, [3])
    }),
  )

  it("an action with confirmations that no network takes is refused", () => {
    const define = () => Action.make({ name: "credit", on: [], confirmations: -1, run: () => Effect.void })
    assert.throws(define, /confirmations: expected a number of blocks up to 100000, "safe" or "finalized"/)
  })
})
