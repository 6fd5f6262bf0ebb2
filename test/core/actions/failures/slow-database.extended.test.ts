/* A database that is slow is waited for. One that is gone or read-only is replaced, and no answer of a bank is lost. */
import { assert, it } from "@effect/vitest"
import { MikroORM } from "@mikro-orm/postgresql"
import { Effect, Schema } from "effect"
import { Action, EventStore, fromPg, layerSqlite, Provider } from "../../../../core/index.ts"
import { layerPostgres } from "../../../../core/storage/postgres/layer.ts"
import { newPool } from "../../../support/pool.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { nameIn } from "../../../support/postgres.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { hurrySockets } from "../../storage/postgres/hurry.ts"
import { proxy } from "../../storage/postgres/proxy.ts"
import { AT_ONCE, Noted } from "../contract/fixtures.ts"
import { Credit, type Databases, entities, prepare, start } from "../program.ts"

const postgres = postgresServer()

const SLOW = "select pg_sleep(3.5)"

const sqlIn = (url: string) => (statement: string) => wait(() => postgres.server.execute(nameIn(url), statement))

const storeAt = (url: string): Databases => ({
  name: "program",
  storage: layerSqlite({ path: ":memory:" }),
  store: EventStore.postgres(url, entities),
})

const LIMITS = "current_setting('lock_timeout') || ' ' || current_setting('idle_in_transaction_session_timeout')"

it.live("a program's statement may take longer than the limit on silence, and its transaction may pause", () =>
  Effect.gen(function* () {
    yield* hurrySockets
    const url = yield* postgres.database
    const store = EventStore.layerRuntime({
      entities,
      prepare: async (orm) => {
        await prepare(orm)
        const em = orm.em.fork() as MikroORM["em"]
        await em.transactional(async (paused) => {
          await paused.insert(Credit, { id: "paused", amount: "1" })
          await em.execute(`insert into credits (id, amount) select 'slow', '1' from (${SLOW}) slow`)
        })
      },
    })
    yield* start({ name: "runtime", storage: layerPostgres({ url }), store }, [])
    assert.lengthOf(yield* sqlIn(url)("select id from credits"), 2)
  }),
)

it.live("the limits on locks and on idle transactions hold for the runtime's transactions alone", () =>
  Effect.gen(function* () {
    const url = yield* postgres.database
    const { actions, orm } = yield* start(storeAt(url), [])
    yield* sqlIn(url)(`create table limits (value text);
      create function note_limits() returns trigger language plpgsql
        as $$ begin insert into limits values (${LIMITS}); return null; end $$;
      create trigger noted after insert on blockwatcher_events execute function note_limits();
      create trigger noted after insert on credits execute function note_limits()`)
    yield* actions.emit(Noted, { text: "" })
    yield* wait(() => orm.em.fork().transactional((em) => em.insert(Credit, { id: "a", amount: "1" })))
    assert.deepStrictEqual(yield* sqlIn(url)("select value from limits"), [{ value: "5s 10s" }, { value: "0 0" }])
  }),
)

it.live("a program's statement on a connection that has gone silent fails, so that the pool recovers", () =>
  Effect.gen(function* () {
    yield* hurrySockets
    const network = yield* proxy(yield* postgres.database)
    const { orm } = yield* start(storeAt(network.url), [], { settings: { concurrency: 0 } })
    const count = wait(() => orm.em.fork().count(Credit).catch(String))
    yield* count
    network.silenceOpenConnections()
    assert.include(String(yield* count), "no answer")
    yield* waitFor("a new connection is used", count, (result) => result === 0)
  }),
)

/** Pays once through a bank that cannot be asked twice, which answers after `trouble`. Returns what was booked. */
const payDuring = Effect.fnUntraced(function* (url: string, databases: Databases, trouble: () => Promise<unknown>) {
  let payments = 0
  const pay = Provider.operation({
    name: "pay",
    repeat: "never",
    input: Schema.String,
    output: Schema.String,
    refusal: Schema.Never,
    call: async () => {
      payments++
      await trouble()
      return "paid"
    },
  })
  const action = Action.async({
    name: "payout",
    on: Noted,
    calls: { pay },
    run: async ({ em, calls }) => em.create(Credit, { id: await calls.pay(""), amount: "1" }),
  })
  const { actions } = yield* start(databases, [action])
  yield* actions.emit(Noted, { text: "" })
  const states = sqlIn(url)("select state from blockwatcher_action_deliveries")
  yield* waitFor("it has ended", states, ([row]) => !/waiting|running/.test(`${row?.["state"]}`))
  assert.strictEqual(payments, 1)
  return yield* sqlIn(url)("select id from credits")
})

it.live("a payout is booked although the connections go silent as the bank answers", () =>
  Effect.gen(function* () {
    yield* hurrySockets
    const url = yield* postgres.database
    const network = yield* proxy(url)
    const storage = layerPostgres({ url: network.url })
    const databases = { name: "runtime", storage, store: EventStore.layerRuntime({ entities, prepare }) }
    const booked = yield* payDuring(url, databases, async () => network.silenceOpenConnections())
    assert.deepStrictEqual(booked, [{ id: "paid" }])
  }),
)

/** Makes a table refuse writes as a read-only server does, while the condition holds. */
const readOnlyWhile = (table: string, condition: string) =>
  `create function refuse() returns trigger language plpgsql as $$ begin
    if ${condition} then raise read_only_sql_transaction; end if; return null; end $$;
  create trigger refuses before insert on ${table} execute function refuse()`

it.live("a payout is booked although the server is read-only as the bank answers", () =>
  Effect.gen(function* () {
    const url = yield* postgres.database
    const refuseThrice = `create sequence tries; ${readOnlyWhile("blockwatcher_provider_calls", "nextval('tries') <= 3")}`
    const booked = yield* payDuring(url, storeAt(url), () => postgres.server.execute(nameIn(url), refuseThrice))
    assert.deepStrictEqual(booked, [{ id: "paid" }])
  }),
)

it.live.each(["ours", "the program's"])("a connection to an old primary is closed, in a pool that is %s", (owner) =>
  Effect.gen(function* () {
    const url = yield* postgres.database
    const orm = yield* Effect.acquireRelease(
      wait(() => MikroORM.init({ entities, clientUrl: url })),
      (opened) => wait(() => opened.close(true)),
    )
    const databases = owner === "ours" ? storeAt(url) : { ...storeAt(url), store: EventStore.layer(orm) }
    const { actions } = yield* start(databases, [], { settings: { concurrency: 0 } })
    yield* actions.emit(Noted, { text: "" })
    const old = yield* sqlIn(url)("select pid from pg_stat_activity where datname = current_database()")
    yield* sqlIn(url)(readOnlyWhile("blockwatcher_events", `pg_backend_pid() in (${old.map(({ pid }) => pid)})`))
    const emitted = yield* Effect.replicateEffect(Effect.isSuccess(actions.emit(Noted, { text: "" })), 20)
    assert.isFalse(emitted[0])
    assert.notInclude(emitted.slice(old.length), false)
  }),
)

it.live("an action with a client leaves its connection to an old primary", () =>
  Effect.gen(function* () {
    const url = yield* postgres.database
    const pool = yield* Effect.acquireRelease(
      Effect.sync(() => newPool(url)),
      (opened) => wait(() => opened.end()),
    )
    const credit = Action.async({
      name: "credit",
      on: Noted,
      client: fromPg(pool, { isolation: "read committed" }),
      retry: AT_ONCE,
      run: ({ tx }) => tx.query("insert into credits (id, amount) values ('a', '1')"),
    })
    const { actions, until } = yield* start(storeAt(url), [credit])
    const { rows } = yield* wait(() => pool.query("select pg_backend_pid() as pid"))
    yield* sqlIn(url)(readOnlyWhile("credits", `pg_backend_pid() = ${rows[0].pid}`))
    yield* Effect.andThen(actions.emit(Noted, { text: "" }), until("succeeded", "credit"))
    assert.lengthOf(yield* sqlIn(url)("select id from credits"), 1)
  }),
)
