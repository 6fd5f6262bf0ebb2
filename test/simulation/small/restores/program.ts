/*
 * The service of the guides "Credit deposits" and "Pay out", with the default settings. On PostgreSQL its actions write
 * through `fromPg`, as they do there. On SQLite they do the same through `em`.
 */
import type { EntityManager } from "@mikro-orm/core"
import { MikroORM } from "@mikro-orm/sqlite"
import { Cause, Effect, Layer, Logger, Metric, Schema } from "effect"
import { Pool, type PoolClient } from "pg"
import {
  Action,
  Blockwatcher,
  EventStore,
  EventType,
  fromPg,
  layerPostgres,
  layerSqlite,
  Match,
  Provider,
  ProviderRefused,
} from "../../../../core/index.ts"
import type { SourcePlugin } from "../../../../core/plugin/index.ts"
import { CUSTOMERS } from "../chains/chain.ts"
import type { Program } from "../scene.ts"
import {
  Account,
  Address,
  addToBalance,
  Deposit,
  type DepositRow,
  ENTITIES,
  insert,
  isUrl,
  Withdrawal,
} from "./books.ts"

export const NETWORK = "net"

/** What a process is started with. It is JSON, so that it can be sent to a real one. */
export interface Options {
  /** The URL or path of the runtime's database, and that of the books. If they differ, the books have an event store. */
  readonly runtime: string
  readonly books: string
  readonly bankUrl: string
  readonly network: { readonly module: string; readonly config: object }
  readonly selectors: Readonly<Record<string, object>>
  /** The addresses in the books at the start. */
  readonly addresses: ReadonlyArray<string>
  readonly settings: { readonly actionConcurrency?: number }
  readonly cluster?: { readonly address: string; readonly secret: string }
}

/** The URL of blockwatcher's tables in a PostgreSQL database. */
export const inSchema = (url: string): string => `${url}?schema=blockwatcher`

const Payment = Schema.Struct({
  block: Schema.Struct({ number: Schema.Int }),
  payment: Schema.Struct({ id: Schema.String, to: Schema.String, amount: Schema.String }),
})
const Request = Schema.Struct({ payout: Schema.String, customer: Schema.Int, amount: Schema.Int })
const Outcome = Schema.Struct({ ...Request.fields, status: Schema.String })

export type Request = typeof Request.Type

export const Requested = EventType.make({ name: "requested", version: 1, schema: Request })
const Reserved = EventType.make({ name: "reserved", version: 1, schema: Request })
const Answered = EventType.make({ name: "answered", version: 1, schema: Outcome })

/** The writes of one run. */
interface Writes {
  readonly customerAt: (address: string) => Promise<number | undefined>
  readonly credit: (deposit: DepositRow) => Promise<void>
  readonly revert: (id: string) => Promise<void>
  /** Returns whether the balance has covered it. It fails if the withdrawal has a row. */
  readonly reserve: (request: Request) => Promise<boolean>
  readonly settle: (outcome: typeof Outcome.Type) => Promise<void>
}

const throughPg = (tx: PoolClient): Writes => ({
  customerAt: async (address) => (await tx.query("select * from address where id = $1", [address])).rows[0]?.customer,
  credit: async ({ id, customer, amount, block }) => {
    const { rowCount } = await tx.query(`${insert("deposit", id, customer, amount, block)} on conflict do nothing`)
    if (rowCount === 1) await tx.query(addToBalance(customer, amount))
  },
  revert: async (id) => {
    const [row] = (await tx.query("delete from deposit where id = $1 returning *", [id])).rows
    if (row !== undefined) await tx.query(addToBalance(row.customer, -row.amount))
  },
  reserve: async ({ payout, customer, amount }) => {
    const { rowCount } = await tx.query(`${addToBalance(customer, -amount)} and amount >= ${amount}`)
    await tx.query(
      insert("withdrawal", payout, customer, amount, rowCount === 1 ? "reserved" : "insufficient funds", 1),
    )
    return rowCount === 1
  },
  settle: async ({ payout, customer, amount, status }) => {
    await tx.query("update withdrawal set status = $2 where id = $1", [payout, status])
    if (status === "rejected") await tx.query(addToBalance(customer, amount))
  },
})

const throughEm = (em: EntityManager): Writes => {
  const add = async (customer: number, amount: number) => {
    const account = await em.findOneOrFail(Account, { id: customer })
    account.amount += amount
  }
  return {
    customerAt: async (id) => (await em.findOne(Address, { id }))?.customer,
    credit: async (deposit) => {
      if ((await em.findOne(Deposit, { id: deposit.id })) !== null) return
      em.create(Deposit, deposit)
      await add(deposit.customer, deposit.amount)
    },
    revert: async (id) => {
      const row = await em.findOne(Deposit, { id })
      if (row === null) return
      em.remove(row)
      await add(row.customer, -row.amount)
    },
    reserve: async ({ payout, customer, amount }) => {
      if ((await em.findOne(Withdrawal, { id: payout })) !== null) throw new Error("duplicate key")
      const account = await em.findOneOrFail(Account, { id: customer })
      const isCovered = account.amount >= amount
      if (isCovered) account.amount -= amount
      em.create(Withdrawal, { id: payout, customer, amount, status: isCovered ? "reserved" : "insufficient funds" })
      return isCovered
    },
    settle: async ({ payout, customer, amount, status }) => {
      const row = await em.findOne(Withdrawal, { id: payout })
      if (row !== null) row.status = status
      if (status === "rejected") await add(customer, amount)
    },
  }
}

const clientOf = (url: string) => {
  const pool = new Pool({ connectionString: url })
  pool.on("error", () => {})
  return fromPg(pool, { isolation: "read committed" })
}

const actionsOf = ({ books, bankUrl, selectors }: Options) => {
  // The types know an action either with a client or without one.
  const client: object = isUrl(books) ? { client: clientOf(books) } : {}
  const writesOf = (run: { readonly em: EntityManager; readonly tx: PoolClient | undefined }) =>
    run.tx === undefined ? throughEm(run.em) : throughPg(run.tx)

  const credit = Action.whileStanding({
    name: "credit",
    on: Object.keys(selectors).map((monitor) => Match.of(monitor, Payment)),
    confirmations: 0,
    ...client,
    apply: async (run) => {
      const { payment, block } = run.event.payload
      const customer = await writesOf(run).customerAt(payment.to.toLowerCase())
      if (customer === undefined) throw new Error(`no customer has the address ${payment.to}`)
      await writesOf(run).credit({ id: payment.id, customer, amount: Number(payment.amount), block: block.number })
    },
    revert: (run) => writesOf(run).revert(run.event.payload.payment.id),
  })

  const reserve = Action.async({
    name: "reserve",
    on: Requested,
    ...client,
    run: async (run) => {
      if (await writesOf(run).reserve(run.event.payload)) await run.emit(Reserved, run.event.payload)
    },
  })

  const payOut = Provider.post({
    name: "bank.payout",
    url: `${bankUrl}/first`,
    input: Request,
    repeat: "keyed",
    rejectsRepeats: false,
  })

  const pay = Action.async({
    name: "pay",
    on: Reserved,
    calls: { payOut },
    run: async ({ calls, emit, event }) => {
      let status = "paid"
      try {
        await calls.payOut(event.payload)
      } catch (error) {
        if (!(error instanceof ProviderRefused)) throw error
        status = "rejected"
      }
      await emit(Answered, { ...event.payload, status })
    },
  })

  const settle = Action.async({
    name: "settle",
    on: Answered,
    ...client,
    run: (run) => writesOf(run).settle(run.event.payload),
  })

  return [credit, reserve, pay, settle]
}

const sqliteStore = (dbName: string) =>
  Layer.unwrap(
    Effect.promise(async () => {
      const orm = new MikroORM({ dbName, entities: ENTITIES, driverOptions: { timeout: 0 } })
      await orm.em.execute("pragma journal_mode = wal")
      return EventStore.layer(orm)
    }),
  )

const eventStoreOf = ({ runtime, books }: Options): Pick<Program, "eventStore"> => {
  if (isUrl(books)) return books === runtime ? {} : { eventStore: EventStore.postgres(inSchema(books)) }
  return { eventStore: books === runtime ? EventStore.layerRuntime({ entities: ENTITIES }) : sqliteStore(books) }
}

export const programLayer = (options: Options, plugin: SourcePlugin, log: (text: string) => void) => {
  const { runtime, network, selectors, addresses, settings, cluster } = options
  const logger = Logger.make(({ message, cause }) =>
    log(`${String(message)}${cause.reasons.length > 0 ? `: ${String(Cause.squash(cause))}` : ""}`),
  )
  return Blockwatcher.layer({
    storage: isUrl(runtime) ? layerPostgres({ url: inSchema(runtime) }) : layerSqlite({ path: runtime }),
    ...eventStoreOf(options),
    actions: actionsOf(options),
    plugins: [plugin],
    settings,
    cluster,
    resources: {
      networks: [{ id: NETWORK, ...network }],
      lists: [{ id: CUSTOMERS.list, values: addresses }],
      monitors: Object.entries(selectors).map(([id, selector]) => ({
        id,
        network: NETWORK,
        selector: { ...selector, include: ["payment"] },
        sinks: ["actions"],
      })),
    },
  }).pipe(
    Layer.provideMerge(Logger.layer([logger])),
    Layer.provideMerge(Layer.succeed(Metric.MetricRegistry, new Map())),
  )
}
