import { defineEntity, p } from "@mikro-orm/core"
import { Effect } from "effect"
import type { Pool } from "pg"
import { expect, it, onTestFinished } from "vitest"
import { Action, EventStore, EventType, fromPg, layerPostgres, Schema } from "blockwatcher"
import { startTest } from "blockwatcher/testing"
import { newPool } from "../../support/pool.ts"
import { nameIn } from "../../support/postgres.ts"
import { postgresServer } from "../../support/postgres-server.ts"
import { deposits, programWith } from "./support.ts"

const postgres = postgresServer()
const newDatabase = () => Effect.runPromise(postgres.database)

const tablesIn = (url: string) =>
  postgres.server.execute(
    nameIn(url),
    "select tablename from pg_tables where schemaname not in ('pg_catalog', 'information_schema')",
  )

const Deposit = defineEntity({ name: "Deposit", properties: { id: p.text().primary(), hash: p.text().unique() } })
const Broken = EventType.make({ name: "broken", version: 1, schema: Schema.Null })

const actions = [
  Action.whileStanding({
    on: deposits,
    apply: ({ em, event }) => em.create(Deposit, { id: event.matchId, hash: event.payload.transaction!.hash! }),
    revert: async ({ em, event }) => em.remove(await em.findOneOrFail(Deposit, event.matchId)),
  }),
  Action.async({ name: "fail", on: Broken, run: () => Promise.reject(new Error("it is broken")) }),
]

it("two tests in a row pass on the database that they name, whatever the first has left there", async () => {
  const [real, database] = [await newDatabase(), await newDatabase()]
  const options = { ...programWith(), actions, eventStore: EventStore.postgres(real, [Deposit]) }
  await expect(startTest(options)).rejects.toThrow("EventStore.postgres could reach the program's real database")
  for (const count of [1, 2]) {
    await using app = await startTest(options, { database, crash: ["before-commit"] })
    await app.chain.emit(deposits)
    expect(await app.orm.em.fork().count(Deposit)).toBe(count)
    await app.emit(Broken, null, { key: "the same in each test" })
    await expect(app.settled()).rejects.toThrow("it is broken")
    await app.orm.em.fork().transactional((em) => app.emit(Broken, null, { em }))
  }
  expect(await tablesIn(real)).toEqual([])
})

it("entities in the runtime's database get a schema that ends with the test", async () => {
  const [real, database] = [await newDatabase(), await newDatabase()]
  const eventStore = EventStore.layerRuntime({
    entities: [Deposit],
    prepare: (orm) => orm.schema.update({ safe: true }),
  })
  {
    await using app = await startTest(
      { ...programWith(), actions, eventStore, storage: layerPostgres({ url: real }) },
      { database },
    )
    await app.chain.emit(deposits)
    expect(await app.orm.em.fork().count(Deposit)).toBe(1)
    expect(await tablesIn(database)).toContainEqual({ tablename: "deposit" })
  }
  expect([await tablesIn(real), await tablesIn(database)]).toEqual([[], []])
})

const poolOn = (url: string) => {
  const pool = newPool(url)
  onTestFinished(() => pool.end())
  return pool
}

const programOn = (pool: Pool, writer: "tx" | "pool" = "tx") => ({
  ...programWith(),
  actions: [
    Action.whileStanding({
      on: deposits,
      client: fromPg(pool, { isolation: "read committed" }),
      apply: ({ tx, event }) => ({ tx, pool })[writer].query("insert into credits values ($1)", [event.matchId]),
      revert: ({ tx, event }) => tx.query("delete from credits where id = $1", [event.matchId]),
    }),
  ],
})

it("an action's client is refused unless it is connected to the database that the test names", async () => {
  const [real, database] = [await newDatabase(), await newDatabase()]
  const pool = poolOn(real)
  await expect(startTest(programOn(pool))).rejects.toThrow("the client of action deposits could reach")
  expect(pool.totalCount).toBe(0)
  await expect(startTest(programOn(pool), { database })).rejects.toThrow(/client[^]*database/)
  expect([await tablesIn(real), await tablesIn(database)]).toEqual([[], []])
})

it("tests with clients share a database, and a crash shows a write outside the transaction", async () => {
  const [real, database] = [await newDatabase(), await newDatabase()]
  const pool = poolOn(database)
  await pool.query("create table credits (id text)")
  const credits = async () => (await pool.query("select from credits")).rowCount
  const eventStore = EventStore.postgres(`${real}?schema=blockwatcher`)
  await using right = await startTest({ ...programOn(pool), eventStore }, { database, crash: ["before-commit"] })
  await using wrong = await startTest(programOn(pool, "pool"), { database, crash: ["before-commit"] })
  await right.chain.emit(deposits)
  expect(await credits()).toBe(1)
  await wrong.chain.emit(deposits)
  expect(await credits()).toBe(3)
  await right.chain.reorganise()
  expect(await credits()).toBe(2)
})
