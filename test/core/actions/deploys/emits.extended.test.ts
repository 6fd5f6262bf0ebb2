import { assert, it } from "@effect/vitest"
import { IsolationLevel } from "@mikro-orm/core"
import { Effect, Latch } from "effect"
import { Client, Pool } from "pg"
import { vi } from "vitest"
import { Action, EventStore, EventType, fromMikroOrm, fromPg, layerPostgres } from "../../../../core/index.ts"
import { newPool } from "../../../support/pool.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { nameIn } from "../../../support/postgres.ts"
import { wait } from "../../../support/wait.ts"
import { Deposited, Noted } from "../contract/fixtures.ts"
import { type Databases, entities, prepare, start } from "../program.ts"

const postgres = postgresServer()

const NOTE = { text: "a" }
const pay = Action.make({ name: "pay", on: Noted, run: () => Effect.void })

/** Starts a process without actions. Its client has a role that may not read announcements. */
const startWeb = Effect.gen(function* () {
  const url = yield* postgres.database
  const store = EventStore.layerRuntime({ entities, prepare })
  const databases: Databases = { name: "runtime", storage: layerPostgres({ url }), store }
  const web = yield* start(databases, [])
  const [role, [{ schema }]] = [`${nameIn(url)}_web`, yield* web.sql("select current_schema() as schema")]
  yield* web.sql(`create role ${role} login password 'web'; grant usage on schema ${schema} to ${role};
    grant all on all tables in schema ${schema} to ${role}; revoke all on blockwatcher_known_actions from ${role}`)
  const pool = newPool(Object.assign(new URL(url), { username: role, password: "web" }).href)
  yield* Effect.addFinalizer(() => wait(() => pool.end()))
  const tx = yield* Effect.acquireRelease(
    wait(() => pool.connect()),
    (one) => Effect.sync(() => one.release()),
  )
  return { ...web, databases, role, tx, client: fromPg(pool, { isolation: "repeatable read" }) }
})

it.live("a transaction's event reaches a worker that has started after its snapshot, without a new grant", () =>
  Effect.gen(function* () {
    const { actions, orm, databases, role, client, tx, until } = yield* startWeb
    const em = orm.em.fork()
    yield* wait(() => tx.query("begin isolation level repeatable read; select 1"))
    yield* wait(() => em.begin({ isolationLevel: IsolationLevel.REPEATABLE_READ }))
    yield* wait(() =>
      em.getConnection().execute(`select set_config('role', '${role}', true)`, [], "all", em.getTransactionContext()),
    )
    yield* start(databases, [pay])
    yield* Effect.ensuring(
      actions.emit(Noted, NOTE, { em }),
      wait(() => em.commit()),
    )
    yield* Effect.ensuring(
      actions.emit(Noted, NOTE, { client, tx }),
      wait(() => tx.query("commit")),
    )
    yield* until("succeeded", "pay", 2)
  }),
)

it.live("transactions that hold every connection of the store can emit", () =>
  Effect.gen(function* () {
    const { actions, orm, databases, until } = yield* startWeb
    yield* start(databases, [pay])
    const pool = yield* wait<Pool>(() => (orm.em.getConnection() as any).getNativeClient())
    const managers = Array.from({ length: pool.options.max }, () => orm.em.fork())
    for (const em of managers) yield* wait(() => em.begin())
    for (const em of managers) yield* actions.emit(Noted, NOTE, { em })
    for (const em of managers) yield* wait(() => em.commit())
    yield* until("succeeded", "pay", managers.length)
  }),
)

it.live("what runs emit reaches a worker that has started meanwhile, with its tenant and version", () =>
  Effect.gen(function* () {
    const { actions, orm, databases, client, until } = yield* startWeb
    const Newer = EventType.make({ name: Noted.name, version: 2, schema: Noted.schema })
    const hasWorker = yield* Latch.make()
    const run = ({ emit }: any) => Effect.andThen(emit(Newer, NOTE) as Effect.Effect<void>, hasWorker.await)
    const common = { on: Deposited, timeoutMs: 300_000, run }
    yield* start(databases, [
      Action.make({ ...common, name: "staged" }),
      Action.make({ ...common, name: "pg", client }),
      Action.make({ ...common, name: "mikro", client: fromMikroOrm(orm, { isolation: "read committed" }) }),
    ])
    yield* actions.emit(Deposited, { id: "a", amount: 1n }, { tenant: "acme" })
    yield* until("running", "pg")
    const worker = yield* start(databases, [Action.make({ name: "pay", on: Newer, run: () => Effect.void })])
    yield* hasWorker.open
    assert.deepInclude(yield* worker.until("succeeded", "pay", 3), { tenant: "acme", version: 2 })
  }),
)

it.live("an emit takes two statements on our tables, as on 0.9.0", () =>
  Effect.gen(function* () {
    const query = vi.spyOn(Client.prototype, "query")
    yield* Effect.addFinalizer(() => Effect.sync(() => query.mockRestore()))
    const { actions, orm, databases, client, tx } = yield* startWeb
    yield* Effect.scoped(start(databases, [pay]))
    // The first emit also reads what the new process has declared.
    yield* actions.emit(Noted, NOTE)
    const em = orm.em.fork()
    yield* Effect.acquireRelease(
      wait(() => em.begin()),
      () => wait(() => em.rollback()),
    )
    yield* wait(() => tx.query("begin"))
    // Timers stand still, so that a slow machine does not pass for a full pool.
    vi.useFakeTimers({ toFake: ["setTimeout"] })
    yield* Effect.addFinalizer(() => Effect.sync(() => vi.useRealTimers()))
    for (const options of [{}, { em }, { client, tx }]) {
      query.mockClear()
      yield* actions.emit(Noted, NOTE, options)
      const texts = query.mock.calls.map(([one]: any) => one.text ?? one)
      const ours = texts.filter((text) => /blockwatcher_\w+ /.test(text))
      assert.lengthOf(ours, 2, ours.join("\n"))
    }
  }),
)
