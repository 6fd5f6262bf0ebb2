import { assert, describe, it } from "@effect/vitest"
import { Effect, Latch } from "effect"
import { Client, Pool } from "pg"
import { ISOLATION_LEVELS } from "../../../../core/actions/define/database-client.ts"
import { Action, EventStore, fromDrizzle, fromPg, layerPostgres } from "../../../../core/index.ts"
import { newPool } from "../../../support/pool.ts"
import { wait, waitUntil } from "../../../support/wait.ts"
import { AT_ONCE, Deposited, Noted, Transfers, writeMatch } from "../contract/fixtures.ts"
import { Credit, entities, start } from "../program.ts"
import { clientContract, crediting, reasonOf, storeAt } from "./contract.ts"
import { ledgers } from "./fixture.ts"
import { add, type Ledger, type Library, load } from "./libraries.ts"

const fixture = ledgers()
const { open, postgres } = fixture

describe.each([
  "pg",
  "Drizzle",
  "Drizzle on postgres.js",
  "Kysely",
  "Prisma",
  "Effect",
  "MikroORM",
  "two functions",
] as const)("an action with a client of %s", (library) => clientContract(fixture, library))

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

it.live.each(ISOLATION_LEVELS)("at %s, a match is applied once, although its first run is overtaken", (isolation) =>
  Effect.gen(function* () {
    const { ledger, url, sql, balances } = yield* open("Drizzle", 10, isolation)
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
    const pool = newPool(postgres.server.url("postgres"))
    pool.once("acquire", (connection) => connection.query("select pg_terminate_backend(pg_backend_pid())", () => {}))
    const client = fromDrizzle(load("drizzle-orm/node-postgres").drizzle(pool), { isolation: "repeatable read" })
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
  [
    "a commit of the manager",
    "MikroORM",
    ({ tx }, ledger) => add(ledger, tx, "a", 1).then(() => ledger.orm.em.commit()),
    /use em.transactional/,
  ],
  [
    "a second begin",
    "MikroORM",
    ({ tx }, ledger) =>
      ledger.orm.em
        .begin()
        .then(() => add(ledger, tx, "a", 1))
        .then(() => tx.commit()),
    /use em.transactional/,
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
      Effect.sync(() => newPool(url)),
      (opened) => wait(() => opened.end()),
    )
    const define = (rest: object) => () => crediting(ledger, undefined, rest)
    assert.throws(() => fromPg(new Client() as never, { isolation: "repeatable read" }), /must be a Pool/)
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
