/* The runtime behaves the same when a program calls it from within a request or a transaction of MikroORM. */
import { describe, expect, it, onTestFinished } from "vitest"
import { defineEntity, type MikroORM, p, RequestContext, TransactionContext } from "@mikro-orm/core"
import { MikroORM as SqliteOrm } from "@mikro-orm/sqlite"
import { Effect, Schema } from "effect"
import { Action, Blockwatcher, EventStore, layerPostgres, layerSqlite, Match } from "../../../core/index.ts"
import { postgresServer } from "../../support/postgres-server.ts"
import { allTransfers, transfer } from "../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../support/scripted-source.ts"
import { PATIENCE_MS } from "../../support/wait.ts"
import { Noted } from "./contract/fixtures.ts"
import { Account, entities, prepare } from "./program.ts"

const postgres = postgresServer()
const memory = () => layerSqlite({ path: ":memory:" })
const eventually = <A>(look: () => A) => expect.poll(look, { timeout: PATIENCE_MS })

const openProgram = async () => {
  const orm = await SqliteOrm.init({ entities, dbName: ":memory:" })
  onTestFinished(() => orm.close())
  await prepare(orm)
  return orm
}

const credit = Action.async({
  name: "credit",
  on: Match.of("all", Schema.Struct({})),
  run: async ({ em }) => {
    const account = (await em.findOne(Account, "a")) ?? em.create(Account, { id: "a", balance: "0" })
    account.balance = `${Number(account.balance) + 1}`
  },
})

const CONTEXTS: Record<string, <A>(orm: MikroORM, work: () => Promise<A>) => Promise<A>> = {
  RequestContext: (orm, work) => RequestContext.create(orm.em, work),
  "em.transactional": (orm, work) => orm.em.transactional(work),
  "a transaction that rolls back": (orm, work) =>
    orm.em.transactional(async () => Promise.reject([await work()])).catch(([result]) => result),
}

const STORES = {
  "the program's database": (orm: MikroORM) => EventStore.layer(orm),
  "the runtime's database": () => EventStore.layerRuntime({ entities, prepare: (orm) => orm.schema.update() }),
}

for (const database of ["SQLite", "PostgreSQL"]) {
  describe(`with ${database} as storage`, { tags: [database] }, () => {
    for (const [context, within] of Object.entries(CONTEXTS)) {
      it.each(Object.entries(STORES))(
        `starts and changes inside ${context}, with entities in %s`,
        async (_, storeOf) => {
          const orm = await openProgram()
          const feed = new ScriptedFeed()
          const storage =
            database === "SQLite" ? memory() : layerPostgres({ url: await Effect.runPromise(postgres.database) })
          const inherited: Array<unknown> = []
          const deliver = async () =>
            void inherited.push(RequestContext.getEntityManager() ?? TransactionContext.getEntityManager())
          const network = { id: "test", module: "scripted", config: {} }
          await using runtime = await within(orm, () => {
            orm.em.getContext().addFilter({ name: "nobody", cond: { id: "nobody" } })
            return Blockwatcher.start({
              storage,
              eventStore: storeOf(orm) as ReturnType<typeof EventStore.layer>,
              plugins: [scriptedSource(feed)],
              actions: [credit],
              resources: { sinks: [{ id: "seen", deliver }], lists: [{ id: "customers", values: [] }] },
            })
          })
          await within(orm, async () => {
            await runtime.resources.changeList("customers", { add: ["alice"] })
            await runtime.resources.putNetwork(network)
            await runtime.resources.putMonitor(allTransfers(["actions", "seen"]))
          })
          feed.append([transfer(1)], [transfer(2)])
          const balance = async () => (await runtime.orm.em.fork().findOne(Account, "a"))?.balance
          await eventually(() => RequestContext.create(orm.em, balance)).toBe("2")
          await eventually(() => inherited.length).toBe(2)
          expect(inherited.filter(Boolean)).toHaveLength(0)
        },
      )
    }
  })
}

it("a call that waits for its caller's transaction on the runtime's SQLite is refused, instead of hanging", async () => {
  await using runtime = await Blockwatcher.start({
    storage: memory(),
    eventStore: EventStore.layerRuntime({ entities, prepare }),
    resources: { lists: [{ id: "customers", values: [] }] },
  })
  const addCustomer = () => runtime.resources.changeList("customers", { add: ["alice"] })
  await runtime.orm.em.transactional(async (em) => {
    await runtime.emit(Noted, { text: "joins the transaction" }, { em })
    const calls = [addCustomer(), runtime.emit(Noted, { text: "" }), runtime.auditLog.entries({})]
    await Promise.all(calls.map((call) => expect(call).rejects.toThrow(/SQLite.*before or after em.transactional/)))
  })
  // A call that the transaction does not wait for runs after it.
  const [later] = await runtime.orm.em.transactional(async () => [addCustomer()])
  await later
})

it("a version that is a date on SQLite is refused, because two changes in one second would lose one", async () => {
  const Dated = defineEntity({
    name: "Dated",
    properties: { id: p.text().primary(), balance: p.integer(), version: p.datetime().version() },
  })
  const add = Action.async({
    name: "add",
    on: Noted,
    retry: { maxAttempts: 1 },
    run: async ({ em }) => (await em.findOneOrFail(Dated, "a")).balance++,
  })
  const eventStore = EventStore.layerRuntime({ entities: [Dated], prepare: (orm) => orm.schema.update() })
  await using runtime = await Blockwatcher.start({ storage: memory(), eventStore, actions: [add] })
  await runtime.orm.em.fork().insert(Dated, { id: "a", balance: 0 })
  await runtime.emit(Noted, { text: "" })
  const delivery = async () => (await runtime.actions.list({})).deliveries[0]!
  await eventually(async () => (await delivery()).state).toMatch(/failed|succeeded/)
  expect((await delivery()).reason).toContain("p.integer().version()")
})
