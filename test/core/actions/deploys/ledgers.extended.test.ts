/* A release that would leave a ledger wrong or blind must not start. */
import { randomUUID } from "node:crypto"
import { assert, it } from "@effect/vitest"
import { Context, Effect, Schema } from "effect"
import { Action, Actions, EventStore, faults, fromPg, Match, Seeds } from "../../../../core/index.ts"
import { waitForEnd } from "../../../support/network.ts"
import { newPool } from "../../../support/pool.ts"
import { resourcesOf, runOver } from "../../../support/runtime.ts"
import { allTransfers, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { newDatabase } from "../../../support/shared-postgres.ts"
import { type DATABASES, describeEachDatabase } from "../../../support/suites/databases.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { openEmpty } from "../failures/exchange.ts"
import { Credit, entities, prepare } from "../program.ts"

type Options = Parameters<typeof runOver>[1]

const NETWORKS = [
  { id: "test", module: "scripted", config: {} },
  { id: "far", module: "scripted", config: { key: "another chain" } },
]

const MONITORS = [allTransfers(["actions"]), allTransfers(["actions"], { id: "far", network: "far" })]

/** On SQLite, the ledgers write through `em`. On PostgreSQL, they have a client, and a database of their own. */
const setUp = Effect.fnUntraced(function* (database: (typeof DATABASES)[number]) {
  const storage = yield* openEmpty(database)
  const feed = new ScriptedFeed()
  const url = database === "SQLite" ? undefined : yield* newDatabase
  const eventStore = url ? EventStore.postgres(url, entities) : EventStore.layerRuntime({ entities, prepare })
  const pool = yield* Effect.acquireRelease(
    Effect.sync(() => newPool(url)),
    (opened) => wait(() => opened.end()),
  )
  const client = url ? fromPg(pool, { isolation: "read committed" }) : undefined
  const book =
    (amount: string) =>
    async ({ em, tx }: any) => {
      if (client) await tx.query("insert into credits (id, amount) values ($1, $2)", [randomUUID(), amount])
      else em.create(Credit, { id: randomUUID(), amount })
    }
  const ledger = (name: string, monitor = "all", more: object = {}): Action<unknown, never> =>
    Action.whileStanding({
      name,
      on: Match.of(monitor, Schema.Unknown),
      client,
      apply: book("1"),
      revert: book("-1"),
      ...more,
    })
  const start = Effect.fnUntraced(function* (actions: ReadonlyArray<Action<unknown, never>>, more: Options = {}) {
    const resources = { networks: NETWORKS, monitors: MONITORS }
    const runtime = yield* runOver(storage, {
      plugins: [scriptedSource(feed)],
      eventStore: eventStore as never,
      actions,
      resources,
      ...more,
    })
    const connection = Context.get(runtime, EventStore).orm.em.getConnection()
    const untilBalance = (expected: number) =>
      waitFor(
        `the balance is ${expected}`,
        wait((): Promise<Array<{ amount: string }>> => connection.execute("select amount from credits")),
        (rows) => rows.reduce((sum, { amount }) => sum + Number(amount), 0) === expected,
      )
    return { runtime, untilBalance }
  })
  /** Runs a release until it has credited one more deposit, and the balance is this one. */
  const credit = (balance: number, ...release: Parameters<typeof start>) =>
    Effect.gen(function* () {
      const { runtime, untilBalance } = yield* start(...release)
      feed.append([transfer(1)])
      yield* waitForEnd(runtime, feed.blocks.length)
      yield* untilBalance(balance)
    }).pipe(Effect.scoped)
  const refusalOf = (...release: Parameters<typeof start>) =>
    Effect.map(Effect.flip(Effect.scoped(start(...release))), ({ message }) => message)
  return { feed, ledger, start, credit, refusalOf }
})

describeEachDatabase("a new ledger on %s", (database) => {
  it.live("is refused while one with credits is missing, and reverts those once it is named in formerly", () =>
    Effect.gen(function* () {
      const { feed, ledger, start, credit, refusalOf } = yield* setUp(database)
      yield* credit(1, [ledger("credit")])
      for (const more of [{}, {}, { formerly: ["credti"] }])
        assert.match(yield* refusalOf([ledger("book", "all", more)]), /book.*formerly: \["credit"\].*retired.*service/s)

      const { untilBalance } = yield* start([ledger("book", "all", { formerly: ["credit"] })])
      feed.fork(0, "other", [], [])
      yield* untilBalance(0)
    }),
  )

  it.live("is refused beside the running old release, which gets no work for it", () =>
    Effect.gen(function* () {
      const { feed, ledger, start, refusalOf } = yield* setUp(database)
      const { runtime, untilBalance } = yield* start([ledger("credit")], { service: "worker" })
      feed.append([transfer(1)])
      yield* untilBalance(1)
      assert.include(yield* refusalOf([ledger("book")], { service: "worker" }), "formerly")
      feed.append([transfer(2)])
      yield* untilBalance(2)
      assert.strictEqual(yield* Context.get(runtime, Actions).count(), 2)
    }),
  )

  it.live("starts beside the old one or after its retirement, and so do the rollbacks", () =>
    Effect.gen(function* () {
      const { ledger, credit } = yield* setUp(database)
      yield* credit(1, [ledger("credit")])
      yield* credit(3, [ledger("credit"), ledger("bonus")])
      yield* credit(4, [ledger("credit")])
      yield* credit(5, [ledger("book")], { retired: ["credit", "bonus"] })
      yield* credit(6, [ledger("credit")])
    }),
  )

  it.live("starts if the missing one has no credits, or is of another service or chain", () =>
    Effect.gen(function* () {
      const { ledger, start, credit } = yield* setUp(database)
      yield* Effect.scoped(start([ledger("unused")], { service: "worker" }))
      yield* credit(1, [ledger("credit")], { service: "worker" })
      yield* Effect.scoped(start([ledger("show")], { service: "web" }))
      const resources = { networks: NETWORKS, monitors: MONITORS.slice(1) }
      yield* Effect.scoped(start([ledger("distant", "far")], { service: "worker", resources, prune: true }))
    }),
  )

  it.live("that is named after its monitor starts only if that was merely renamed", () =>
    Effect.gen(function* () {
      const { ledger, credit, refusalOf } = yield* setUp(database)
      const only = (changes: object) => ({
        resources: { networks: NETWORKS, monitors: [allTransfers(["actions"], changes)] },
        prune: true,
      })
      yield* credit(1, [ledger("all")], only({}))
      yield* credit(2, [ledger("renamed", "renamed")], only({ id: "renamed" }))
      const edited = only({ id: "edited", predicate: "args.value > 0" })
      assert.include(yield* refusalOf([ledger("edited", "edited")], edited), "formerly")
    }),
  )
})

describeEachDatabase("a file that defines an action's monitor on %s", (database) => {
  const fileOf = (sinks: ReadonlyArray<string>) =>
    ({ kind: "monitor", path: "monitors/all.json", text: JSON.stringify(allTransfers(sinks)) }) as const
  const resources = { networks: NETWORKS }

  it.live("is refused without the sink actions, at the start and while the program runs", () =>
    Effect.gen(function* () {
      const { feed, ledger, start, refusalOf } = yield* setUp(database)
      const refusal = /monitors\/all\.json.*action "credit".*"actions"/s
      assert.match(yield* refusalOf([ledger("credit")], { resources, seeds: [fileOf([])] }), refusal)

      const { runtime, untilBalance } = yield* start([ledger("credit")], { resources, seeds: [fileOf(["actions"])] })
      assert.match((yield* Effect.flip(Context.get(runtime, Seeds).apply([fileOf([])]))).message, refusal)
      assert.match((yield* Effect.flip(resourcesOf(runtime).applySeeds([fileOf([])]))).message, refusal)
      feed.append([transfer(1)])
      yield* untilBalance(1)
    }),
  )

  it.live("is refused although it was stored before the action existed, unless a route adds the sink", () =>
    Effect.gen(function* () {
      const { ledger, start, refusalOf } = yield* setUp(database)
      const seeds = [fileOf([])]
      yield* Effect.scoped(start([], { resources, seeds }))
      assert.include(yield* refusalOf([ledger("credit")], { resources, seeds }), "monitors/all.json")

      const text = JSON.stringify({ id: "deposits", match: { monitors: ["all"] }, sinks: ["actions"] })
      const route = { kind: "route", path: "routes/deposits.json", text } as const
      const { runtime } = yield* start([ledger("credit")], { resources, seeds: [...seeds, route] })
      assert.isFalse((yield* Effect.provide(faults, runtime)).some(({ cause }) => cause === "action_blind"))
    }),
  )
})
