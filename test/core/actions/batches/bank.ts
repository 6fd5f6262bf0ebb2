/* A bank on PostgreSQL whose actions are written for one event, and run with or without `batch`. */
import { defineEntity, type EntityManager, MikroORM, p } from "@mikro-orm/postgresql"
import { Effect, Logger, Schema } from "effect"
import { callWithin } from "../../../../core/actions/store/async-context.ts"
import { Action, EventStore, EventType, layerPostgres } from "../../../../core/index.ts"
import type { DatabaseClient } from "../../../../core/actions/define/database-client.ts"
import { postgresServer } from "../../../support/postgres-server.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { Noted } from "../contract/fixtures.ts"
import { type Databases, start } from "../program.ts"

/** Addresses in the checksummed form of EIP-55. */
export const ALICE = "0x5aAeb6053F3E94C9b9A09f33669435E7Ef1BeAed"
export const BOB = "0xfB6916095ca1df60bB79Ce92cE3Ea74c37c5d359"
export const CAROL = "0xdbF03B407c01E7cD3CBea99509d93f8DDDC8C6FB"

export const Account = defineEntity({
  name: "Account",
  tableName: "accounts",
  properties: {
    id: p.text().primary(),
    name: p.text().unique(),
    balance: p.integer(),
    version: p.integer().version(),
    entries: () => p.oneToMany(Entry).mappedBy("account"),
  },
})

export const Entry = defineEntity({
  name: "Entry",
  tableName: "entries",
  properties: { id: p.text().primary(), amount: p.integer(), account: () => p.manyToOne(Account) },
})

/** The right to one withdrawal. A spent one is removed, or hidden by a filter. */
export const Voucher = defineEntity({
  name: "Voucher",
  tableName: "vouchers",
  properties: { id: p.text().primary(), isSpent: p.boolean(), version: p.integer().version() },
  filters: { unspent: { name: "unspent", cond: { isSpent: false }, default: true } },
})

/** A card is hidden once its voucher is spent, because MikroORM applies the filters of the entities that it refers to. */
export const Card = defineEntity({
  name: "Card",
  tableName: "cards",
  properties: {
    id: p.text().primary(),
    voucher: () => p.manyToOne(Voucher).deleteRule("cascade"),
    holders: () => p.manyToMany(Account),
  },
})

/** Has a column that the program checks and changes itself, in place of a version. */
export const Limit = defineEntity({
  name: "Limit",
  tableName: "limits",
  properties: { id: p.text().primary(), amount: p.integer().concurrencyCheck() },
})

/** An account's total, which the database computes. */
export const Statement = defineEntity({
  name: "Statement",
  tableName: "statements",
  properties: {
    id: p.text().primary(),
    total: p.integer().formula(({ id }) => `(select sum(amount)::int from entries where account_id = ${id})`),
  },
})

export interface Transfer {
  /** The id of its event. */
  readonly id: string
  readonly account: string
  readonly amount: number
}

export interface Means {
  readonly em: EntityManager
  /** The transaction of the client, which is a manager if that is MikroORM. */
  readonly tx: any
  /** Emits an event with this key as a service would, through the manager that it was given. */
  readonly emitWith: (em: EntityManager, key: string) => Promise<unknown>
}

export interface Teller {
  readonly batch?: number | undefined
  readonly client?: DatabaseClient | undefined
  readonly timeoutMs?: number
  readonly run: (transfers: ReadonlyArray<Transfer>, means: Means) => Promise<unknown>
}

/** Handles the transfers of a run one after another. */
export const inTurn =
  (handle: (transfer: Transfer, means: Means) => Promise<unknown>): Teller["run"] =>
  async (transfers, means) => {
    for (const transfer of transfers) await handle(transfer, means)
  }

const Requested = EventType.make({
  name: "requested",
  version: 1,
  schema: Schema.Struct({ account: Schema.String, amount: Schema.Int }),
})

const RESET = `truncate accounts, entries, vouchers, cards, cards_holders, limits, statements, archive.vouchers;
  insert into accounts (id, name, balance) values ('${ALICE}', 'alice', 100), ('${BOB}', 'bob', 100), ('${CAROL}', 'carol', 100);
  insert into entries (id, amount, account_id) select name, balance, id from accounts;
  insert into vouchers (id, is_spent) select id, false from accounts;
  insert into archive.vouchers select * from vouchers;
  insert into cards (id, voucher_id) select id, id from accounts;
  insert into cards_holders (card_id, account_id) select id, id from accounts;
  insert into limits (id, amount) select id, balance from accounts;
  insert into statements select id from accounts`

/** Gives the tests of a file banks, each in a new database. */
export const banks = (postgres = postgresServer()) => {
  return Effect.fnUntraced(function* () {
    const url = yield* postgres.database
    const orm = yield* Effect.acquireRelease(
      wait(() => MikroORM.init({ entities: [Account, Entry, Voucher, Card, Limit, Statement], clientUrl: url })),
      (opened) => wait(() => opened.close(true)),
    )
    yield* wait(() => orm.schema.create())
    const databases: Databases = {
      name: "program",
      storage: layerPostgres({ url: yield* postgres.database }),
      store: EventStore.layer(orm),
    }
    const connection = orm.em.getConnection()
    // A statement that an action sends stands for another writer, so it leaves the run.
    const sql = (statement: string) =>
      wait((): Promise<Array<any>> => callWithin(undefined, () => connection.execute(statement)))
    yield* sql("create schema archive; create table archive.vouchers (like vouchers including all)")
    const reset = sql(RESET)

    /** Stores a backlog of transfers, and runs it to the end. */
    const work = Effect.fnUntraced(function* (
      { run, ...options }: Teller,
      transfers: ReadonlyArray<Omit<Transfer, "id">>,
    ) {
      const sizes: Array<number> = []
      const log: Array<string> = []
      const emitWith = (em: EntityManager, key: string): Promise<unknown> =>
        Effect.runPromise(host.actions.emit(Noted, { text: "" }, { em, key }))
      const listener = Action.make({ name: "listen", on: Noted, run: () => Effect.void })
      const action = Action.async({
        name: "book",
        on: Requested,
        ...options,
        run: ({ event, events = [event], em, tx }: any) => {
          sizes.push(events.length)
          return run(
            events.map(({ id, payload }: any) => ({ id, ...payload })),
            { em, tx, emitWith },
          )
        },
      })
      const host = yield* start(databases, [action, listener], { settings: { concurrency: 0 } })
      yield* sql("delete from blockwatcher_action_deliveries")
      for (const transfer of transfers) yield* host.actions.emit(Requested, transfer)
      const logger = Logger.layer([Logger.make(({ message }) => log.push(String(message)))])
      yield* Effect.provide(start(databases, [action, listener]), logger)
      const open = sql("select reason from blockwatcher_action_deliveries where state <> 'succeeded' limit 1")
      yield* waitFor("all transfers are handled", open, (rows) => rows.length === 0)
      const [{ attempts }] = yield* sql("select sum(attempts)::int as attempts from blockwatcher_action_deliveries")
      return { sizes, log, attempts: attempts as number }
    }, Effect.scoped)

    return { orm, url, sql, reset, work }
  })
}
