/* A program's own services, which hold `orm.em`, get the right balance or fail their run. */
import { assert, describe, it } from "@effect/vitest"
import { defineEntity, LockMode, p, RequestContext, TransactionContext, TransactionPropagation } from "@mikro-orm/core"
import { type EntityManager, MikroORM } from "@mikro-orm/postgresql"
import { MikroORM as OnSqlite } from "@mikro-orm/sqlite"
import { Effect } from "effect"
import { Action, EventStore, fromMikroOrm, layerSqlite } from "../../../core/index.ts"
import { postgresServer } from "../../support/postgres-server.ts"
import { wait, waitFor } from "../../support/wait.ts"
import { AT_ONCE, Noted } from "./contract/fixtures.ts"
import { start } from "./program.ts"

const postgres = postgresServer()

const Wallet = defineEntity({
  name: "Wallet",
  properties: {
    id: p.text().primary(),
    balance: p.integer(),
    wei: p.bigint().nullable(),
    text: p.bigint().columnType("text").nullable(),
    whole: p.decimal().nullable(),
    ether: p.decimal().precision(38).scale(18).nullable(),
    loose: p.decimal().columnType("numeric").nullable(),
    altered: p.decimal().precision(38).scale(18).nullable(),
    version: p.integer().version(),
  },
})

const Receipt = defineEntity({ name: "Receipt", properties: { id: p.integer().primary(), text: p.text() } })

const SETUPS = ["SQLite with em", "PostgreSQL with em", "fromMikroOrm", "fromMikroOrm and another store"] as const
type Setup = (typeof SETUPS)[number]

/** Works on the wallet `id`, whose balance is 100. */
type Service = (em: EntityManager, id: string) => Promise<unknown>

const open = Effect.fnUntraced(function* (setup: Setup) {
  const options = { entities: [Wallet, Receipt], logger: () => {} }
  const url = setup === "SQLite with em" ? undefined : yield* postgres.database
  const init = () =>
    url === undefined
      ? OnSqlite.init({ ...options, dbName: ":memory:" })
      : MikroORM.init({ ...options, clientUrl: url })
  const orm = yield* Effect.acquireRelease(
    wait(async () => (await init()) as unknown as MikroORM),
    (opened) => wait(() => opened.close(true)),
  )
  const sql = (statement: string) => wait(() => orm.em.fork().execute(statement))
  yield* wait(() => orm.schema.create())
  yield* sql("alter table wallet drop column altered")
  yield* sql(`alter table wallet add column altered ${url === undefined ? "text" : "numeric(38,2)"}`)
  const store = setup.endsWith("another store") ? EventStore.postgres(`${url}?schema=events`) : EventStore.layer(orm)
  return { orm, sql, databases: { name: "program", storage: layerSqlite({ path: ":memory:" }), store } }
})

/**
 * Calls each service from an action whose first run fails, if nothing else has failed it. Returns the `column` of each
 * service's wallet, and why its delivery has failed.
 */
const call = Effect.fnUntraced(function* (
  setup: Setup,
  services: Record<string, Service>,
  { column = "balance", before = "select 1" } = {},
) {
  const { orm, sql, databases } = yield* open(setup)
  const ids = Object.keys(services)
  const rows = ids.map((id) => ({ id, balance: 100 }))
  yield* wait(() => orm.em.fork().insertMany(Wallet, rows))
  yield* sql(before)
  const all = ids.map((id, i) => {
    let runs = 0
    const run = async () => {
      await services[id]!(orm.em, id)
      if (++runs === 1) throw new Error("the first run fails")
    }
    const options = { name: `service-${i}`, on: Noted, retry: AT_ONCE, run }
    return setup.startsWith("fromMikroOrm")
      ? Action.async({ ...options, client: fromMikroOrm(orm, { isolation: "read committed", poolSize: 4 }) })
      : Action.async(options)
  })
  const { actions } = yield* start(databases, all)
  yield* actions.emit(Noted, { text: "" })
  const { deliveries } = yield* waitFor("all have ended", actions.list({}), (page) =>
    page.deliveries.every(({ state }) => state === "succeeded" || state === "failed"),
  )
  const wallets = yield* sql(`select id, cast(${column} as text) as value from wallet`)
  const valueOf = (id: string): string | null => wallets.find((wallet) => wallet["id"] === id)?.["value"] ?? null
  return {
    values: Object.fromEntries(ids.map((id) => [id, valueOf(id)])),
    reasonOf: (id: string) => deliveries.find(({ action }) => action === `service-${ids.indexOf(id)}`)!.reason,
    receipts: yield* sql("select id, text from receipt"),
  }
})

const credit: Service = async (em, id) => {
  const wallet = await em.findOneOrFail(Wallet, id)
  wallet.balance += 1
  await em.flush()
}

const RAISE = "update wallet set balance = balance + 1 where id = ?"

/** What MikroORM's decorator `@CreateRequestContext` does. */
const inRequestContext = (em: EntityManager, work: () => Promise<unknown>) =>
  TransactionContext.getEntityManager() === undefined
    ? RequestContext.create(em, work)
    : TransactionContext.create(em.fork({ useContext: true }), work)

const JOINING: Record<string, Service> = {
  flush: credit,
  "a request context": (em, id) => inRequestContext(em, () => credit(em, id)),
  "a fork that reads": (em, id) =>
    em
      .fork()
      .count(Wallet)
      .then(() => credit(em, id)),
}

const LEAVING: Record<string, Service> = {
  "a fork": (em, id) => credit(em.fork(), id),
  "a fork's transaction": (em, id) => em.fork().transactional((tx) => credit(tx, id)),
  "a fork's update": (em, id) => em.fork().nativeUpdate(Wallet, id, { balance: 101 }),
  "a fork's SQL": (em, id) => em.fork().execute(RAISE, [id]),
  "a fork's Kysely": (em, id) =>
    em.fork().getKysely<any>().updateTable("wallet").set({ balance: 101 }).where("id", "=", id).execute(),
  "a fork's lock": (em, id) =>
    em.fork().transactional((tx) => tx.findOne(Wallet, id, { lockMode: LockMode.PESSIMISTIC_WRITE })),
  "a new transaction": (em, id) =>
    em.transactional((tx) => credit(tx, id), { propagation: TransactionPropagation.REQUIRES_NEW }),
  "the connection": (em, id) => em.getConnection().execute(RAISE, [id]),
  "a caught refusal": (em, id) => credit(em.fork(), id).catch(() => {}),
}

describe.each(SETUPS)("on %s,", (setup) => {
  const hasClient = setup.startsWith("fromMikroOrm")

  it.live("a service credits once or fails its run", () =>
    Effect.gen(function* () {
      const inTransaction: Service = (em, id) => em.transactional((tx) => credit(tx, id))
      const withKey: Service = async (em, id) => {
        const receipt = em.create(Receipt, { text: "" })
        await credit(em, id)
        receipt.text = `${receipt.id}`
      }
      const needingClient = { inTransaction, withKey }
      const joining = hasClient ? { ...JOINING, ...needingClient } : JOINING
      const { values, reasonOf, receipts } = yield* call(setup, { ...JOINING, ...LEAVING, ...needingClient })
      const expected = Object.keys(values).map((id) => [id, id in joining ? "101" : "100"])
      assert.deepStrictEqual(values, Object.fromEntries(expected))
      for (const id of Object.keys(values)) {
        if (id in joining) assert.isNull(reasonOf(id), id)
        else assert.match(`${reasonOf(id)}`, hasClient ? /outside the action's transaction/ : /fromMikroOrm/, id)
      }
      assert.lengthOf(receipts, hasClient ? 1 : 0)
      for (const { id, text } of receipts) assert.strictEqual(text, `${id}`)
    }),
  )

  const setting =
    (column: string, value: string | bigint): Service =>
    async (em, id) =>
      Object.assign(await em.findOneOrFail(Wallet, id), { [column]: value })

  it.live("an amount is stored exactly or fails its run", () =>
    Effect.gen(function* () {
      const onSqlite = setup === "SQLite with em"
      const FINE = "1.000000000000000001"
      const cases: ReadonlyArray<readonly [column: string, value: string | bigint, isExact: boolean]> = [
        ["wei", 2n ** 53n - 1n, true],
        ["wei", 10n ** 18n + 1n, !onSqlite],
        ["text", 10n ** 30n + 1n, true],
        ["whole", "15", true],
        ["whole", "1.5", onSqlite],
        ["ether", "0.000000000000000001", true],
        ["ether", FINE, !onSqlite],
        ["altered", "1.001", onSqlite],
      ]
      const services: Record<string, Service> = {
        ...Object.fromEntries(cases.map(([column, value], i) => [`${i}`, setting(column, value)])),
        created: async (em) => em.create(Wallet, { id: "new", balance: 0, ether: `${FINE}1` }),
        overlooked: setting("loose", "1000000.000000000001"),
        read: (em, id) => em.findOneOrFail(Wallet, id),
        ...(hasClient && { native: (em: EntityManager, id: string) => em.nativeUpdate(Wallet, id, { whole: "1.5" }) }),
      }
      const { values, reasonOf } = yield* call(setup, services, {
        column: `coalesce(${["wei", "text", "whole", "ether", "loose", "altered"].map((name) => `cast(${name} as text)`)})`,
        before: `update wallet set loose = case id when 'overlooked' then 1000000 end,
          wei = case id when 'read' then 1000000000000000001 end`,
      })
      for (const [i, [column, value, isExact]] of cases.entries()) {
        const stored = values[i]
        if (isExact) assert.isTrue(stored === `${value}` || (onSqlite && stored === "1.0e-18"), `${value}: ${stored}`)
        else assert.isNull(stored, `${column} ${value}`)
        if (!isExact) assert.match(`${reasonOf(`${i}`)}`, new RegExp(`Wallet.${column}.*columnType`))
      }
      assert.include(reasonOf("created"), "Wallet.ether")
      assert.include(reasonOf("overlooked"), "Wallet.loose")
      assert.strictEqual(values["overlooked"], "1000000")
      assert.strictEqual(reasonOf("read") !== null, onSqlite)
      if (hasClient) assert.isNull(values["native"])
    }),
  )
})
