import { assert, describe, it } from "@effect/vitest"
import { Cause, Clock, Effect, Fiber, Latch, Metric } from "effect"
import { TestClock } from "effect/testing"
import { Client, Pool } from "pg"
import { Action, EventStore, fromDrizzle, fromPg, layerPostgres, layerSqlite } from "../../../../core/index.ts"
import { currentTroubles } from "../../../../core/plugin/trouble.ts"
import { nameIn } from "../../../support/postgres.ts"
import { wait, waitFor, waitUntil } from "../../../support/wait.ts"
import { AT_ONCE, Deposited, Noted, Transfers, writeMatch } from "../contract/fixtures.ts"
import { Credit, type Databases, entities, start } from "../program.ts"
import { CUT_WRITERS, ledgers } from "./fixture.ts"
import { add, handlerFor, type Ledger, LIBRARIES, type Library, load } from "./libraries.ts"

const { connect, open, postgres } = ledgers()

const storeAt = (url: string): Databases => ({
  name: "program",
  storage: layerSqlite({ path: ":memory:" }),
  store: EventStore.postgres(`${url}?schema=Our-Events`),
})

/** An action that adds 1 to the account that its event names, and then does `afterwards`. */
const crediting = (
  ledger: Ledger,
  afterwards = async (_tx: any, _run: number): Promise<unknown> => null,
  policy = {},
) => {
  let runs = 0
  return Action.make({
    name: "credit",
    on: Noted,
    client: ledger.client,
    retry: AT_ONCE,
    ...policy,
    run: handlerFor(ledger, async ({ tx, event }) => {
      await add(ledger, tx, event.payload.text, 1)
      await afterwards(tx, ++runs)
    }),
  })
}

const reasonOf = <R>(failing: Effect.Effect<unknown, unknown, R>) =>
  Effect.map(Effect.flip(Effect.sandbox(failing)), (cause) => String(Cause.squash(cause)))

/** A clock for the runner, which passes only while the test waits for something. */
const makeTime = Effect.map(TestClock.make(), (clock) => ({
  given: Effect.provideService(Clock.Clock, clock),
  pass: clock.adjust,
  passUntil: (what: string, condition: Effect.Effect<boolean, unknown>) =>
    waitFor(what, Effect.andThen(clock.adjust(250), condition), Boolean),
}))

describe.each(Object.keys(LIBRARIES) as Array<Library>)("an action with a client of %s", (library) => {
  it.live("loses no change of runs that contend for a row, and a failing run fails no other", () =>
    Effect.gen(function* () {
      const { ledger, url, sql, balances } = yield* open(library, 6)
      yield* sql("alter table accounts add constraint frozen check (id = 'a' or balance = 0)")
      const { actions, until } = yield* start(storeAt(url), [
        crediting(ledger, undefined, { retry: { maxAttempts: 1 } }),
      ])
      yield* Effect.forEach([..."aaaabaaaa"], (text) => actions.emit(Noted, { text }), { concurrency: "unbounded" })
      yield* until("succeeded", "credit", 8)
      const { reason } = yield* until("failed", "credit")
      assert.strictEqual(reason, 'new row for relation "accounts" violates check constraint "frozen"')
      assert.deepStrictEqual(yield* balances, [8, 0])
    }),
  )

  it.live("frees its locks when it outlasts its timeout, and writes nothing afterwards", () =>
    Effect.gen(function* () {
      const { ledger, url, balances } = yield* open(library)
      const [hangs, mayGoOn, late] = [0, 1, 2].map(() => Promise.withResolvers<unknown>())
      const slow = crediting(
        ledger,
        async (tx, run) => {
          if (run > 1) return
          hangs!.resolve(null)
          await mayGoOn!.promise
          await Promise.try(() => ledger.write(tx, "b", 7)).then(() => late!.resolve("written"), late!.resolve)
        },
        { retry: { ...AT_ONCE, maxAttempts: 100 } },
      )
      const time = yield* makeTime
      const { actions } = yield* time.given(start(storeAt(url), [slow]))
      yield* time.given(actions.emit(Noted, { text: "a" }))
      yield* wait(() => hangs!.promise)
      yield* time.pass(slow.timeoutMs)
      yield* time.passUntil("the next run has succeeded", Effect.map(actions.count({ state: "succeeded" }), Boolean))
      mayGoOn!.resolve(null)
      assert.notStrictEqual(yield* wait(() => late!.promise), "written")
      assert.deepStrictEqual(yield* balances, [1, 0])
    }),
  )

  it.live("writes once if it loses its connection before a write, before the commit, or after it", () =>
    Effect.gen(function* () {
      const { ledger, url, sql, balances } = yield* open(library)
      const cut = sql(CUT_WRITERS)
      let losesAnswer = false
      const transaction: Ledger["client"]["transaction"] = async (work) => {
        await ledger.client.transaction(work)
        if (losesAnswer) throw Object.assign(new Error("read ECONNRESET"), { code: "ECONNRESET" })
      }
      const action = crediting({ ...ledger, client: { ...ledger.client, transaction } }, async (tx, run) => {
        if (run <= 2) assert.lengthOf(await Effect.runPromise(cut), 1)
        if (run === 1) await ledger.write(tx, "b", 7)
        losesAnswer = run === 3
      })
      const { actions, until } = yield* start(storeAt(url), [action])
      yield* actions.emit(Noted, { text: "a" })
      yield* until("succeeded", "credit")
      assert.isTrue(losesAnswer)
      assert.deepStrictEqual(yield* balances, [1, 0])
    }),
  )

  it.live("gets an event of the program's own transaction only if that commits", () =>
    Effect.gen(function* () {
      const { ledger, url, balances } = yield* open(library)
      const { actions, until } = yield* start(storeAt(url), [crediting(ledger)])
      const emit = (text: string, tx: unknown) => actions.emit(Noted, { text }, { client: ledger.client, tx })
      const rolledBack = ledger.transaction((tx) => Effect.andThen(emit("b", tx), Effect.fail("no funds")))
      assert.strictEqual(yield* reasonOf(wait(() => rolledBack)), "no funds")
      assert.match(yield* reasonOf(emit("b", undefined)), /pass client and tx together|outside a transaction/)
      const misplaced = ledger.transaction((tx) => actions.emit(Noted, { text: "b" }, tx ?? ({ trx: tx } as never)))
      assert.include(yield* reasonOf(wait(() => misplaced)), "as { client, tx }")
      yield* wait(() => ledger.transaction((tx) => emit("a", tx)))
      yield* until("succeeded", "credit")
      assert.lengthOf((yield* actions.list({})).deliveries, 1)
      assert.deepStrictEqual(yield* balances, [1, 0])
    }),
  )

  it.live("is refused at the start in a wrong database, and without a right until the advice is followed", () =>
    Effect.gen(function* () {
      const { url, sql, balances } = yield* open(library)
      const elsewhere = yield* connect(library, postgres.server.url("postgres"))
      assert.include(
        yield* reasonOf(start(storeAt(url), [crediting(elsewhere)])),
        `action "credit" is connected to the database "postgres", but the event store is in "${nameIn(url)}"`,
      )
      const role = `${nameIn(url)}_ledger`
      yield* sql(`create role ${role} login password 'ledger'; grant all on accounts to ${role}`)
      const limited = yield* connect(library, Object.assign(new URL(url), { username: role, password: "ledger" }).href)
      const starting = start(storeAt(url), [crediting(limited)])
      const refusal = yield* reasonOf(starting)
      assert.include(refusal, `its role ${role} has no right of usage on the schema`)
      const grant = sql(/grant .*;/.exec(refusal)![0])
      yield* grant
      const { actions, until } = yield* starting

      yield* sql(`revoke insert on "Our-Events".blockwatcher_handled_deliveries from ${role}`)
      assert.include(yield* reasonOf(starting), "no right of insert on blockwatcher_handled_deliveries")
      yield* actions.emit(Noted, { text: "a" })
      const { id, reason } = yield* until("failed", "credit")
      assert.include(reason, "permission denied for table blockwatcher_handled_deliveries")
      yield* Effect.andThen(grant, actions.retry(id))
      yield* until("succeeded", "credit")
      assert.deepStrictEqual(yield* balances, [1, 0])
    }),
  )

  it.live("waits with a fault while its pool is full, and uses up no attempt", () =>
    Effect.gen(function* () {
      const { ledger, url, balances } = yield* open(library, 1)
      const time = yield* makeTime
      const action = crediting(ledger, undefined, { retry: { maxAttempts: 1 }, timeoutMs: 3_600_000 })
      const starting = time.given(start(storeAt(url), [action]))
      const { actions } = yield* starting
      const [isFull, mayEnd] = [yield* Latch.make(), yield* Latch.make()]
      const request = ledger.transaction(() => Effect.andThen(isFull.open, mayEnd.await))
      yield* Effect.addFinalizer(() => mayEnd.open)
      yield* isFull.await
      yield* time.given(actions.emit(Noted, { text: "a" }))
      const second = yield* Effect.forkChild(reasonOf(starting))
      const reason = Effect.map(actions.list({}), ({ deliveries }) => deliveries[0]!.reason)
      yield* time.passUntil(
        "both gave up",
        Effect.map(reason, (text) => Boolean(text && second.pollUnsafe())),
      )
      for (const text of [yield* reason, yield* Fiber.join(second)]) assert.include(text, "its pool is full")
      assert.deepInclude((yield* currentTroubles)[0], { cause: "action_lacks_connection" })
      yield* Effect.andThen(
        mayEnd.open,
        wait(() => request),
      )
      yield* time.passUntil("it has succeeded", Effect.map(actions.count({ state: "succeeded" }), Boolean))
      assert.deepStrictEqual(yield* balances, [1, 0])
      assert.isEmpty(yield* currentTroubles)
    }).pipe(Effect.provideService(Metric.MetricRegistry, new Map())),
  )
})

it.live("runs that hang leave connections to another action and to the program", () =>
  Effect.gen(function* () {
    const { ledger, url } = yield* open("pg")
    const mayEnd = yield* Latch.make()
    let hanging = 0
    const run = () =>
      Effect.andThen(
        Effect.sync(() => hanging++),
        mayEnd.await,
      )
    const slow = Action.make({ name: "slow", on: Deposited, client: { ...ledger.client }, timeoutMs: 300_000, run })
    const { actions, until } = yield* start(storeAt(url), [slow, crediting(ledger)])
    yield* Effect.replicateEffect(actions.emit(Deposited, { id: "", amount: 0n }), 20)
    yield* waitUntil("four hang", () => hanging >= 4)
    yield* wait(() => ledger.transaction((tx) => actions.emit(Noted, { text: "a" }, { client: ledger.client, tx })))
    yield* until("succeeded", "credit")
    assert.strictEqual(hanging, 4)
    yield* mayEnd.open
    yield* until("succeeded", "slow", 20)
  }),
)

it.live("a match in the runtime's own database is applied once, although its first run is overtaken", () =>
  Effect.gen(function* () {
    const { ledger, url, sql, balances } = yield* open("Drizzle")
    const expire = sql("update blockwatcher.blockwatcher_action_deliveries set lease_until = 0")
    const hasEnded = yield* Latch.make()
    let runs = 0
    const credit = Action.whileStanding({
      on: Transfers,
      client: ledger.client,
      apply: async ({ tx }) => {
        const isFirst = ++runs === 1
        if (isFirst) await Effect.runPromise(Effect.andThen(expire, hasEnded.await))
        await add(ledger, tx, isFirst ? "b" : "a", 1)
      },
      revert: () => {},
    })
    const storage = layerPostgres({ url: `${url}?schema=blockwatcher` })
    const databases = {
      name: "runtime",
      storage,
      store: EventStore.layerRuntime({ entities: [], discovery: { warnWhenNoEntities: false } }),
    }
    yield* Effect.gen(function* () {
      const started = yield* start(databases, [credit], {
        states: new Map([["m", { canonical: true, life: 1 } as never]]),
      })
      yield* writeMatch(started, ["transfers"], { id: "m" })
      yield* started.until("succeeded", "transfers")
      yield* hasEnded.open
    }).pipe(Effect.scoped)
    assert.deepStrictEqual(yield* balances, [1, 0])
  }),
)

it.live("Drizzle's pool gets back a connection that breaks when a transaction begins", () =>
  Effect.gen(function* () {
    const pool = new Pool({ connectionString: postgres.server.url("postgres") }).on("error", () => {})
    pool.once("acquire", (connection) => connection.query("select pg_terminate_backend(pg_backend_pid())", () => {}))
    const client = fromDrizzle(load("drizzle-orm/node-postgres").drizzle(pool))
    yield* reasonOf(wait(() => client.transaction(async () => {})))
    assert.strictEqual(pool.totalCount, 0)
    yield* wait(() => pool.end())
  }),
)

const MISTAKES: ReadonlyArray<
  readonly [string, Library, (context: any, ledger: Ledger) => unknown, RegExp, balance?: number]
> = [
  ["a query that is not awaited", "Drizzle", ({ tx }, { write }) => void write(tx, "a", 1), /await each query/],
  [
    "a query that is not executed",
    "Kysely",
    ({ tx }) => tx.updateTable("accounts").set({ balance: 1 }),
    /\.execute\(\)/,
  ],
  ["a forgotten await", "Drizzle", async ({ tx }, { write }) => void write(tx, "a", 1), /never ran/],
  ["a forgotten await", "Prisma", async ({ tx }, { write }) => void write(tx, "a", 1), /never ran/],
  ["a forgotten execute", "Kysely", async ({ tx }) => void tx.deleteFrom("accounts"), /never ran/],
  ["a promise instead of an Effect", "Effect", async () => {}, /return an Effect/],
  ["a duplicate key", "pg", ({ tx }) => tx.query("insert into accounts values ('a', 1)"), /4 times: duplicate key/],
  ["a swallowed error", "pg", ({ tx }) => tx.query("select 1 / 0").catch(() => {}), /the action went on/],
  ["a commit", "pg", ({ tx }, ledger) => add(ledger, tx, "a", 1).then(() => tx.query("COMMIT;")), /must not end/],
  [
    "a commit that cannot be prevented",
    "two functions",
    ({ tx }, ledger) => add(ledger, tx, "a", 1).then(() => tx.query("commit")),
    /ended its transaction itself/,
    1,
  ],
  [
    "a write that goes on beside a failure",
    "Drizzle",
    ({ tx }, ledger) => Promise.all([add(ledger, tx, "a", 1), Promise.reject(new Error("no rate"))]),
    /no rate/,
  ],
  ["an entity", "pg", async ({ em }) => em.create(Credit, { id: "a", amount: "1" }), /write through its tx/],
]

it.live.each(MISTAKES.map((row) => ({ name: row[0], row })))("$name fails the delivery with advice", ({ row }) =>
  Effect.gen(function* () {
    const [, library, mistake, advice, balance = 0] = row
    const { ledger, url, balances } = yield* open(library)
    const run = (context: unknown) => mistake(context, ledger) as Promise<unknown>
    const action = Action.make({ name: "wrong", on: Noted, client: ledger.client, retry: AT_ONCE, run })
    const store = EventStore.postgres(`${url}?schema=blockwatcher`, entities)
    const { actions, until } = yield* start({ ...storeAt(url), store }, [action])
    yield* actions.emit(Noted, { text: "a" })
    assert.match((yield* until("failed", "wrong")).reason!, advice)
    assert.deepStrictEqual(yield* balances, [balance, 0])
  }),
)

it.live("a client that cannot keep the promise is refused before any run", () =>
  Effect.gen(function* () {
    const { ledger, url } = yield* open("pg")
    const pool = yield* Effect.acquireRelease(
      Effect.sync(() => new Pool({ connectionString: url })),
      (opened) => wait(() => opened.end()),
    )
    const define = (rest: object) => () => crediting(ledger, undefined, rest)
    assert.throws(() => fromPg(new Client() as never), /must be a Pool/)
    assert.throws(define({ client: pool }), /must come from fromPg/)
    for (const isolation of ["READ COMMITTED", "read uncommitted", "", null] as Array<never>)
      assert.throws(define({ client: fromPg(pool, { isolation }) }), /isolation.*must be "read committed", /)
    assert.throws(define({ calls: { pay: { repeat: "keyed" } } }), /would hold the transaction of the client open/)
    const client = { ...ledger.client, transaction: (work: (tx: Pool) => Promise<void>) => work(pool) }
    assert.include(yield* reasonOf(start(storeAt(url), [define({ client })()])), "outside a transaction")
    const onSqlite = { ...storeAt(url), store: EventStore.layerRuntime({ entities }) }
    assert.include(yield* reasonOf(start(onSqlite, [crediting(ledger)])), "EventStore.postgres(url)")
  }),
)
