import { afterAll, assert, describe, it } from "@effect/vitest"
import { defineEntity, MikroORM, p } from "@mikro-orm/postgresql"
import { Context, Effect, Exit, Latch, Layer, Scope } from "effect"
import { Action } from "../../../core/actions/define/action.ts"
import { EventStore } from "../../../core/actions/event-store.ts"
import { layerPostgres } from "../../../core/storage/postgres/layer.ts"
import { Storage } from "../../../core/storage/storage.ts"
import { waitUntil } from "../../support/wait.ts"
import { runtimeDatabases } from "../storage/postgres/databases.ts"
import { postgresServer } from "../../support/postgres-server.ts"
import { actionsContract } from "./contract.ts"
import { callsInParallel } from "./contract/calls.ts"
import { Noted, testOn } from "./contract/fixtures.ts"
import { plans } from "./plans.ts"
import { Account, type Databases, entities, prepare, start } from "./program.ts"
import { roundTrips } from "./round-trips.ts"

const postgres = postgresServer()

const runtime = runtimeDatabases(() => postgres.server)

/** Everything in one database. Each process has its own connections. */
const unshared = Effect.map(runtime, (url): Databases => ({
  name: "runtime",
  storage: layerPostgres({ url }),
  store: EventStore.layerRuntime({ entities, prepare }),
}))

const connections = Scope.makeUnsafe()
afterAll(() => Effect.runPromise(Scope.close(connections, Exit.void)))

const connect = Effect.fnUntraced(
  function* (url: string) {
    const storage = Context.get(yield* Layer.build(layerPostgres({ url })), Storage)
    const orm = yield* storage.orm({ entities })
    return Layer.succeed(Storage, { ...storage, orm: () => Effect.succeed(orm) })
  },
  Scope.provide(connections),
  Effect.orDie,
)

const connected = new Map<string, Databases["storage"]>()

/** An empty database whose connections stay open for the next test. Opening them costs more than most tests. */
const storage = Effect.gen(function* () {
  const url = yield* runtime
  if (!connected.has(url)) connected.set(url, yield* connect(url))
  return connected.get(url)!
})

const own = Effect.map(storage, (storage): Databases => ({
  name: "runtime",
  storage,
  store: EventStore.layerRuntime({ entities, prepare }),
}))

/** The program's tables in a database of its own. */
const another = Effect.gen(function* () {
  const clientUrl = yield* postgres.database
  const orm = yield* Effect.acquireRelease(
    Effect.promise(() => MikroORM.init({ entities, clientUrl })),
    (opened) => Effect.promise(() => opened.close(true)),
  )
  yield* Effect.promise(() => prepare(orm))
  return { name: "program", storage: yield* storage, store: EventStore.layer(orm) } satisfies Databases
})

describe("actions that write the runtime's own PostgreSQL database", { concurrent: true }, () => actionsContract(own))
describe("actions that write another PostgreSQL database", { concurrent: true }, () =>
  actionsContract(another, ["calls"]),
)

plans(testOn(unshared))
roundTrips(testOn(unshared))
callsInParallel(testOn(unshared))

it.live("two processes that write the same accounts in opposite orders do not deadlock", () =>
  Effect.gen(function* () {
    const databases = yield* unshared
    const allHaveRead = yield* Latch.make()
    let runs = 0
    const credit = (name: string) =>
      Action.async({
        name,
        on: Noted,
        run: async ({
          event: {
            payload: { text: id },
          },
          em,
        }) => {
          const account = (await em.findOne(Account, id)) ?? em.create(Account, { id, balance: "0" })
          account.balance = `${Number(account.balance) + 1}`
          if (++runs === 4) allHaveRead.openUnsafe()
          await Effect.runPromise(allHaveRead.await)
        },
      })
    yield* Effect.scoped(
      Effect.gen(function* () {
        const [one, two] = [yield* start(databases, [credit("one")]), yield* start(databases, [credit("two")])]
        // One account is updated and one created. Slow writes make the two transactions overlap.
        yield* one.sql(`insert into accounts (id, balance) values ('a', '0');
          create function slow() returns trigger language plpgsql as $$ begin perform pg_sleep(0.01); return new; end $$;
          create trigger slow after insert or update on accounts for each row execute function slow()`)
        for (const [i, text] of ["a", "b", "b", "a"].entries()) {
          yield* (i < 2 ? one : two).actions.emit(Noted, { text })
          yield* waitUntil("it has read its account", () => runs > i)
        }
        for (const name of ["one", "two"]) yield* one.until("succeeded", name, 2)
      }),
    )
    // Sessions report their statistics when they end.
    const { sql } = yield* start(databases, [])
    assert.deepStrictEqual(yield* sql("select balance from accounts"), [{ balance: "2" }, { balance: "2" }])
    assert.isEmpty(yield* sql("select 1 from pg_stat_database where datname = current_database() and deadlocks > 0"))
  }),
)

it.live("a version that is a time in whole seconds is refused, because it would lose one of two changes", () =>
  Effect.gen(function* () {
    const Dated = defineEntity({
      name: "Dated",
      properties: { id: p.text().primary(), balance: p.integer(), version: p.datetime(0).version() },
    })
    const add = Action.async({
      name: "add",
      on: Noted,
      retry: { maxAttempts: 1 },
      run: async ({ em }) => (await em.findOneOrFail(Dated, "a")).balance++,
    })
    const store = EventStore.postgres(yield* postgres.database, [Dated])
    const { actions, sql, until } = yield* start({ name: "program", storage: yield* storage, store }, [add])
    yield* sql("insert into dated (id, balance) values ('a', 0)")
    yield* actions.emit(Noted, { text: "" })
    assert.include((yield* until("failed", "add")).reason, "a time that the database rounds")
  }),
)
