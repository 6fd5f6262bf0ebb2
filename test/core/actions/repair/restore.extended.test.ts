/* The program's PostgreSQL returns to its backup, while the runtime's database stays. */
import { DatabaseSync } from "node:sqlite"
import { assert, describe, it } from "@effect/vitest"
import { MikroORM } from "@mikro-orm/postgresql"
import { Context, Effect, Layer, Schema } from "effect"
import {
  Action,
  Actions,
  EventStore,
  EventType,
  fromPg,
  layerPostgres,
  layerSqlite,
  Match,
  Provider,
  Storage,
} from "../../../../core/index.ts"
import { faultsIn } from "../../../support/advice.ts"
import { withBatches } from "../../../support/batches.ts"
import { newPool } from "../../../support/pool.ts"
import { nameIn } from "../../../support/postgres.ts"
import { databaseFile, runOver } from "../../../support/runtime.ts"
import { allTransfers, transfer } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { newDatabase, sharedPostgres } from "../../../support/shared-postgres.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { payingSource } from "../payments/source.ts"

const Credited = EventType.make({ name: "credited", version: 1, schema: Schema.String })

interface Options {
  readonly paymentId?: "name" | "block.hash"
  /** The runtime's PostgreSQL. Without it, the runtime is on SQLite. */
  readonly runtimeUrl?: string
  readonly batch?: number | undefined
}

interface Release {
  readonly monitors?: ReadonlyArray<string>
  readonly name?: string
  readonly isPlain?: boolean
  readonly fails?: boolean
  /** Whether a run emits through the runtime, as a service of the program does. */
  readonly emitsAsService?: boolean
  readonly others?: ReadonlyArray<Action<any, never>>
}

/** A ledger with an entry for each run, and no key that would hide a repeat. */
const setUp = Effect.fnUntraced(function* ({ paymentId, runtimeUrl, batch }: Options = {}) {
  const { make, whileStanding } = withBatches(() => batch)
  const [server, path, feed] = [yield* sharedPostgres, yield* databaseFile, new ScriptedFeed()]
  let url = yield* wait(() => server.database("program"))
  yield* wait(() => server.execute(nameIn(url), "create table entries (amount int)"))
  feed.append([])

  const start = Effect.fnUntraced(function* ({
    monitors = ["all"],
    name = "credit",
    isPlain,
    fails,
    emitsAsService,
    others = [],
  }: Release = {}) {
    const pool = newPool(url)
    const orm = yield* wait(() =>
      MikroORM.init({ clientUrl: url, entities: [], discovery: { warnWhenNoEntities: false } }),
    )
    yield* Effect.addFinalizer(() => wait(() => Promise.all([orm.close(), pool.end()])))
    const client = fromPg(pool, { isolation: "read committed" })
    const started = Promise.withResolvers<Actions["Service"]>()
    const book = async ({ tx, event, emit }: any) => {
      if (fails) throw new Error("refused")
      await tx.query("insert into entries values ($1)", [event.payload.args.value * (event.type === "match" ? 1 : -1)])
      if (emitsAsService) await Effect.runPromise((await started.promise).emit(Credited, "all", { client, tx }))
      else if (others.length > 0) await emit(Credited, event.payload.args.value)
    }
    const on = monitors.map((id) => Match.of(id, Schema.Struct({ args: Schema.Struct({ value: Schema.String }) })))
    const common = {
      name,
      on,
      ...(fails && { retry: { maxAttempts: 1 } }),
      client,
    }
    const credit = isPlain ? make({ ...common, run: book }) : whileStanding({ ...common, apply: book, revert: book })
    const storage = yield* Layer.build(runtimeUrl ? layerPostgres({ url: runtimeUrl }) : layerSqlite({ path }))
    const runtime = yield* runOver(Context.get(storage, Storage), {
      plugins: [paymentId ? payingSource(feed, paymentId) : scriptedSource(feed)],
      actions: [credit, ...others],
      eventStore: Layer.orDie(EventStore.layer(orm)),
      prune: true,
      resources: {
        networks: [{ id: "test", module: "scripted", config: {} }],
        monitors: monitors.map((id) => allTransfers(["actions"], { id })),
      },
    })
    const actions = Context.get(runtime, Actions)
    started.resolve(actions)
    return {
      actions,
      fault: Effect.map(faultsIn(runtime), (all) => all.find(({ cause }) => cause === "action_writes_lost")),
      handled: (count: number) =>
        waitFor(`${count} have succeeded`, actions.count({ state: "succeeded" }), (all) => all >= count),
    }
  })

  return {
    feed,
    start,
    /** Runs the program until so many deliveries have succeeded in all. */
    runUntil: (count: number, release?: Release) =>
      Effect.scoped(Effect.flatMap(start(release), ({ handled }) => handled(count))),
    /** Copies the program's database, and returns the Effect that restores the copy. */
    backUp: Effect.map(
      wait(() => server.database("backup", nameIn(url))),
      (backup) => wait(async () => void (url = await server.database("restored", nameIn(backup)))),
    ),
    entries: wait(async () =>
      (await server.execute(nameIn(url), "select amount from entries order by 1")).map(({ amount }) => amount),
    ),
    /** Changes the runtime's database as time or an earlier release would have. */
    alter: (sql: string) =>
      Effect.sync(() => {
        using database = new DatabaseSync(path)
        database.exec(sql)
      }),
  }
})

const AN_HOUR_PASSES = "update blockwatcher_action_deliveries set due = due - 3600000"

describe.each([
  ["single runs", undefined],
  ["batches", 1_000],
])("with %s,", (_, batch) => {
  it.live(
    "five lost credits and a returned orphan are a critical fault until the repair, also after a second restore",
    () =>
      Effect.gen(function* () {
        const { feed, start, runUntil, backUp, entries, alter } = yield* setUp({ batch })
        feed.append([transfer(1)], [transfer(2)])
        yield* runUntil(2)
        const restore = yield* backUp
        feed.fork(2, "other", [], [3, 4, 5, 6, 7].map(transfer))
        yield* runUntil(8)
        for (let restores = 0; restores < 2; restores++) {
          yield* alter(AN_HOUR_PASSES)
          assert.isUndefined(yield* Effect.scoped(Effect.flatMap(start(), ({ fault }) => fault)))
          yield* restore
          yield* Effect.gen(function* () {
            const { actions, fault } = yield* start()
            assert.deepInclude(yield* fault, { severity: "critical", resource: "credit" })
            assert.deepInclude(yield* actions.repair("credit", { dryRun: true }), { applied: 5, reverted: 1 })
            assert.match((yield* fault)!.remedy!, /actions repair credit.*debits/)
            assert.deepStrictEqual(yield* entries, [1, 2])
            const reports = yield* Effect.all([actions.repair("credit"), actions.repair("credit")], { concurrency: 2 })
            assert.sameMembers(
              reports.map(({ applied, reverted }) => applied + reverted),
              [6, 0],
            )
            assert.match(reports.flatMap(({ warnings }) => warnings).join(), /debits/)
            yield* waitFor("the fault ends", fault, (found) => found === undefined)
            assert.deepStrictEqual(yield* entries, [-2, 1, 2, 3, 4, 5, 6, 7])
          }).pipe(Effect.scoped)
        }
      }),
  )

  it.live("one loss is found behind many later deliveries, and its fault outlasts their retention", () =>
    Effect.gen(function* () {
      const { feed, start, runUntil, backUp, alter } = yield* setUp({ batch })
      const restore = yield* backUp
      feed.append([transfer(1)])
      yield* runUntil(1)
      yield* restore
      feed.append(Array.from({ length: 510 }, () => transfer(2)))
      yield* runUntil(511)
      assert.isDefined(yield* Effect.scoped(Effect.flatMap(start(), ({ fault }) => fault)))
      yield* alter("delete from blockwatcher_action_deliveries")
      const { actions, fault } = yield* start()
      assert.isDefined(yield* fault)
      assert.match((yield* actions.repair("credit")).warnings.join(), /reconcile/)
      assert.isDefined(yield* fault)
      yield* actions.dismiss("credit")
      assert.isUndefined(yield* fault)
    }),
  )

  it.live("a payment that was mined again is only recorded, and its later reorg still reverts it", () =>
    Effect.gen(function* () {
      const { feed, start, runUntil, backUp, entries } = yield* setUp({ batch, paymentId: "name" })
      feed.append([transfer(1)])
      yield* runUntil(1)
      const restore = yield* backUp
      feed.fork(1, "again", [], [transfer(1)])
      yield* runUntil(3)
      yield* restore
      const { actions, fault } = yield* start()
      assert.deepInclude(yield* actions.repair("credit", { dryRun: true }), { applied: 0, reverted: 0, recorded: 2 })
      yield* actions.repair("credit")
      yield* waitFor("the fault ends", fault, (found) => found === undefined)
      assert.deepStrictEqual(yield* entries, [1])
      feed.fork(1, "gone", [], [], [])
      yield* waitFor("it is reverted", entries, (all) => `${all}` === "-1,1")
    }),
  )

  it.live.each([false, true])(
    "a payment of two monitors is applied once, and its payout is parked (by a service: %s)",
    (emitsAsService) =>
      Effect.gen(function* () {
        const { feed, start, runUntil, backUp, entries } = yield* setUp({
          batch,
          paymentId: "block.hash",
          runtimeUrl: yield* newDatabase,
        })
        let payouts = 0
        const pay = Provider.operation({
          name: "pay",
          repeat: "never",
          input: Schema.String,
          output: Schema.Number,
          refusal: Schema.Never,
          call: async () => ++payouts,
        })
        const payOut = Action.make({ name: "pay", on: Credited, calls: { pay }, run: ({ calls }) => calls.pay("all") })
        const release = { monitors: ["a", "b"], others: [payOut], emitsAsService }
        const restore = yield* backUp
        feed.append([transfer(1)])
        yield* runUntil(3, release)
        assert.isUndefined(yield* Effect.scoped(Effect.flatMap(start(release), ({ fault }) => fault)))
        yield* restore
        // The process that is asked need not be the one that pays.
        const elsewhere = Action.make({ name: "pay", on: Credited, run: async () => void payouts++ })
        const { actions, fault } = yield* start({ ...release, others: [elsewhere] })
        assert.deepInclude(yield* actions.repair("credit"), { applied: 1, recorded: 1 })
        yield* waitFor("the fault ends", fault, (found) => found === undefined)
        const { deliveries } = yield* actions.list({ action: "pay" })
        assert.deepStrictEqual(
          deliveries.map(({ state, code }) => [state, code]),
          [["parked", "restored"]],
        )
        assert.deepStrictEqual([yield* entries, payouts], [[1], 1])
      }),
  )

  it.live("what an Action.make has credited is not credited again, but the lost runs of 0.9.0 are", () =>
    Effect.gen(function* () {
      const { feed, start, runUntil, backUp, entries, alter } = yield* setUp({ batch })
      feed.append([transfer(1)])
      yield* runUntil(1, { isPlain: true })
      feed.append([transfer(2)])
      yield* runUntil(2)
      const restore = yield* backUp
      feed.append([transfer(3)])
      yield* runUntil(3)
      yield* restore
      yield* alter("update blockwatcher_action_deliveries set reader = null")
      const { actions, fault } = yield* start()
      const matches = [(yield* actions.list({})).deliveries[0]!.matchId!]
      assert.match((yield* Effect.flip(actions.repair("credit", { matches }))).message, /Action\.make/)
      assert.deepInclude(yield* actions.repair("credit"), { applied: 1 })
      yield* actions.repair("credit", { matches, byHand: true })
      yield* waitFor("the fault ends", fault, (found) => found === undefined)
      assert.deepStrictEqual(yield* entries, [1, 2, 3])
      feed.fork(1, "gone", [], [], [], [])
      yield* waitFor("all are reverted", entries, (all) => `${all}` === "-3,-2,-1,1,2,3")
    }),
  )

  it.live("a credit that was lost under a former name is applied, and reverted after a reorg", () =>
    Effect.gen(function* () {
      const { feed, start, runUntil, backUp, entries } = yield* setUp({ batch })
      const restore = yield* backUp
      feed.append([transfer(1)])
      yield* runUntil(1, { name: "old", monitors: ["old"] })
      const renamed = { name: "new", monitors: ["new"] }
      yield* runUntil(1, renamed)
      yield* restore
      const { actions, fault } = yield* start(renamed)
      assert.deepInclude(yield* fault, { resource: "new" })
      yield* actions.repair("new")
      yield* waitFor("the fault ends", fault, (found) => found === undefined)
      assert.deepStrictEqual(yield* entries, [1])
      feed.fork(1, "gone", [], [])
      yield* waitFor("it is reverted", entries, (all) => `${all}` === "-1,1")
    }),
  )
})

it.live("with the runtime on PostgreSQL, a named match goes to an action that never had it", () =>
  Effect.gen(function* () {
    const { feed, start, runUntil, backUp, entries } = yield* setUp({
      paymentId: "name",
      runtimeUrl: yield* newDatabase,
    })
    const restore = yield* backUp
    feed.append([transfer(1)])
    yield* runUntil(1, { name: "other" })
    yield* restore
    const { actions, fault } = yield* start()
    const matches = [(yield* actions.list({})).deliveries[0]!.matchId!]
    for (const applied of [1, 0]) assert.deepInclude(yield* actions.repair("credit", { matches }), { applied })
    yield* waitFor("it is applied", entries, (all) => `${all}` === "1")
    feed.fork(1, "gone", [], [])
    yield* waitFor("it is reverted", entries, (all) => `${all}` === "-1,1")
    assert.isUndefined(yield* fault)
  }),
)

it.live("a correction by hand is not run after a restore, and the fault lasts until it is recorded again", () =>
  Effect.gen(function* () {
    const { feed, start, runUntil, backUp, entries } = yield* setUp()
    feed.append([transfer(1)])
    yield* runUntil(1, { isPlain: true })
    const restore = yield* backUp
    const record = Effect.fnUntraced(function* ({ actions }: { readonly actions: Actions["Service"] }) {
      const matches = [(yield* actions.list({})).deliveries[0]!.matchId!]
      assert.match((yield* Effect.flip(actions.repair("credit", { matches }))).message, /--by-hand/)
      yield* actions.repair("credit", { matches, byHand: true })
    })
    yield* Effect.scoped(Effect.flatMap(start(), record))
    yield* restore
    const { actions, fault } = yield* start()
    assert.deepNestedInclude(yield* actions.repair("credit"), { applied: 0, "matches[0].step": "none" })
    assert.isDefined(yield* fault)
    yield* record({ actions })
    yield* waitFor("the fault ends", fault, (found) => found === undefined)
    assert.deepStrictEqual(yield* entries, [1])
  }),
)

it.live.each([
  { what: "a cancelled correction", isPlain: false },
  { what: "an Action.make", isPlain: true },
])("the lost writes of $what are a fault until it is dismissed", ({ isPlain }) =>
  Effect.gen(function* () {
    const { feed, start, runUntil, backUp } = yield* setUp()
    const restore = yield* backUp
    feed.append([transfer(1)])
    yield* runUntil(1, { isPlain })
    assert.isUndefined(yield* Effect.scoped(Effect.flatMap(start({ isPlain }), ({ fault }) => fault)))
    yield* restore
    const { actions, fault } = yield* start({ isPlain, fails: true })
    if (!isPlain) {
      assert.deepInclude(yield* Effect.flip(actions.dismiss("credit")), { id: "credit" })
      yield* actions.repair("credit")
      yield* waitFor("it is cancelled", actions.cancelAll({ states: ["failed"] }), ({ changed }) => changed === 1)
    }
    assert.match((yield* fault)?.remedy ?? "", /reconcile.*actions dismiss credit/)
    yield* actions.dismiss("credit")
    assert.isUndefined(yield* fault)
  }),
)

const Anything = Match.of("all", Schema.Struct({}))

it.live("an Action.make that writes nothing has lost nothing", () =>
  Effect.gen(function* () {
    const { feed, start } = yield* setUp()
    feed.append([transfer(1)])
    const others = [Action.make({ name: "notify", on: Anything, run: async () => {} })]
    const { handled, fault } = yield* start({ isPlain: true, others })
    yield* handled(2)
    assert.isUndefined(yield* fault)
  }),
)

it.live.each([true, false])("a whileStanding action reports another's lost writes only with its own (%s)", (hasLost) =>
  Effect.gen(function* () {
    const { feed, start, runUntil, backUp } = yield* setUp()
    const others = [Action.make({ name: "note", on: Anything, run: ({ emit }) => emit(Credited, "") })]
    const restore = yield* backUp
    feed.append([transfer(1)])
    yield* runUntil(hasLost ? 2 : 1, { others, fails: !hasLost })
    yield* restore
    const { actions, fault } = yield* start({ others, fails: !hasLost })
    assert.strictEqual((yield* fault)?.resource, hasLost ? "credit" : "note")
    yield* hasLost ? actions.repair("credit") : actions.dismiss("note")
    yield* waitFor("the fault ends", fault, (found) => found === undefined)
  }),
)

it.live.each(["parked", "cancelled"])("a %s duplicate that was credited by hand is reverted after a reorg", (state) =>
  Effect.gen(function* () {
    const { feed, start, runUntil, backUp, entries, alter } = yield* setUp()
    const restore = yield* backUp
    feed.append([transfer(1)])
    yield* Effect.andThen(runUntil(1), restore)
    yield* alter(
      `update blockwatcher_action_deliveries set state = '${state}', code = 'maybe_duplicate', reader = null`,
    )
    const { actions, handled } = yield* start()
    const matches = [(yield* actions.list({})).deliveries[0]!.matchId!]
    yield* Effect.andThen(actions.repair("credit", { matches, byHand: true }), handled(1))
    feed.fork(1, "other", [], [transfer(2)])
    yield* waitFor("the later payment is credited", entries, (all) => all.includes(2))
    yield* handled((yield* actions.count({})) - (yield* actions.count({ state: "cancelled" })))
    assert.deepStrictEqual(yield* entries, [-1, 2])
  }),
)
