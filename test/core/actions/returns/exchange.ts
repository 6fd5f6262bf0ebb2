/* An exchange whose deposits trigger payouts. It sets no safe option, and its tables have no key that would hide a repeat. */
import { createRequire } from "node:module"
import { it } from "@effect/vitest"
import { Context, Effect, Layer, Schema, type Scope } from "effect"
import {
  Action,
  Actions,
  Blockwatcher,
  EventStore,
  EventType,
  fromPg,
  Match,
  Provider,
  Resources,
  type Storage,
} from "../../../../core/index.ts"
import { endOf } from "../../../../core/model/cursor.ts"
import { restore } from "../../../../core/storage/backup/restore.ts"
import { releaseNetworks, releasePayouts } from "../../../support/hold.ts"
import { newPool } from "../../../support/pool.ts"
import { nameIn } from "../../../support/postgres.ts"
import { allTransfers } from "../../../support/scripted-network.ts"
import { ScriptedFeed, scriptedSource } from "../../../support/scripted-source.ts"
import { sharedPostgres } from "../../../support/shared-postgres.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { backUp, newPath, onPostgres, onSqlite, sql } from "../../storage/backup/databases.ts"
import { payingSource } from "../payments/source.ts"
import { Account, entities, prepare } from "../program.ts"

const Database = createRequire(import.meta.resolve("@mikro-orm/sqlite"))("better-sqlite3")

export const Deposit = Match.of("all", Schema.Struct({ args: Schema.Struct({ value: Schema.String }) }))
export const Owed = EventType.make({ name: "owed", version: 1, schema: Schema.Int })
export const Reserved = EventType.make({ name: "reserved", version: 1, schema: Schema.Int })

class Declined extends Schema.TaggedError<Declined>()("Declined", {}) {}

export const amountOf = ({ payload }: any): number => Number(payload.args?.value ?? payload)

/** A feed whose events are named after their amounts, so that each amount is one payment. */
class DepositFeed extends ScriptedFeed {
  override batch(...range: Parameters<ScriptedFeed["batch"]>): ReturnType<ScriptedFeed["batch"]> {
    const batch = super.batch(...range)
    const named = (fields: any) => ({ ...fields, name: `deposit of ${fields.args.value}` })
    const events = batch.events.map((event: any) => ({ ...event, fields: () => named(event.fields()) }))
    return { ...batch, events }
  }
}

/** Where blockwatcher's tables and the exchange's balance are: one SQLite file, or two schemas of one database. */
const onSqliteBooks = Effect.gen(function* () {
  let path = yield* newPath
  return {
    database: () => onSqlite(path),
    connect: Effect.succeed({ client: {}, store: { eventStore: EventStore.layerRuntime({ entities, prepare }) } }),
    add: async ({ em }: any, amount: number): Promise<void> =>
      void em.create(Account, { id: crypto.randomUUID(), balance: `${amount}` }),
    balance: Effect.sync(() => {
      // A second SQLite library in this process would break the locks of the first.
      const database = new Database(path, { readonly: true })
      const sum = database.prepare("select sum(balance) from accounts").pluck().get()
      database.close()
      return Number(sum)
    }),
    backUpAll: Effect.map(
      Effect.suspend(() => backUp(onSqlite(path))),
      (file) => Effect.flatMap(newPath, (empty) => restore(onSqlite((path = empty)), file, "auto")),
    ),
    /** Leaves only the exchange's own table. */
    loseRecords: Effect.gen(function* () {
      const old = path
      path = yield* newPath
      const [table] = sql(old, "select sql from sqlite_master where name = 'accounts'")
      sql(path, table!["sql"], `attach '${old}' as old`, "insert into accounts select * from old.accounts")
    }),
  }
})

const onPostgresBooks = Effect.fnUntraced(function* (hasOwnStore: boolean) {
  const server = yield* sharedPostgres
  let url = yield* wait(() => server.database("exchange"))
  const execute = (statement: string) => Effect.promise(() => server.execute(nameIn(url), statement))
  const database = () => onPostgres(`${url}?schema=blockwatcher`)
  yield* execute("create table entries (amount int)")
  return {
    database,
    connect: Effect.acquireRelease(
      Effect.sync(() => newPool(url)),
      (pool) => Effect.promise(() => pool.end()),
    ).pipe(
      Effect.map((pool) => ({
        client: { client: fromPg(pool, { isolation: "read committed" }) },
        store: hasOwnStore ? { eventStore: EventStore.postgres(`${url}?schema=events`, []) } : {},
      })),
    ),
    add: async ({ tx }: any, amount: number): Promise<void> =>
      void (await tx.query("insert into entries values ($1)", [amount])),
    balance: Effect.map(execute("select sum(amount) from entries"), ([row]) => Number(row!["sum"])),
    backUpAll: Effect.map(
      wait(() => server.database("recovered", nameIn(url))),
      (copy) =>
        Effect.gen(function* () {
          url = copy
          return yield* restore(database(), yield* backUp(database()), "new-generation")
        }),
    ),
    loseRecords: Effect.asVoid(execute("drop schema blockwatcher cascade")),
  }
})

/** The options that give an action its client, and the runtime its event store. */
interface Connection {
  readonly client: object
  readonly store: { readonly eventStore?: Layer.Layer<EventStore, Error, Storage> }
}

/** What a run does after it has booked an event. */
type Then = (emit: (...args: ReadonlyArray<any>) => PromiseLike<unknown>, event: any) => PromiseLike<unknown>

/** The actions of a test, from the options that give an action its client. */
export type Lineup = ReadonlyArray<(client: object) => Action<any, never>>

export const makeExchange = Effect.fnUntraced(function* (
  name: "SQLite" | "PostgreSQL",
  { hasPayments = true, hasOwnStore = false } = {},
) {
  const books = name === "SQLite" ? yield* onSqliteBooks : yield* onPostgresBooks(hasOwnStore)
  const feed = new DepositFeed()
  feed.append([])

  /** What the bank has paid, by the key of each request. It pays a key once. */
  const payments = new Map<string, number>()
  const payOut = Provider.operation({
    name: "payout",
    repeat: "keyed",
    input: Schema.Int,
    output: Schema.Null,
    refusal: Schema.Never,
    call: async (amount, { key }) => {
      if (!payments.has(key)) payments.set(key, amount)
      return null
    },
  })

  const refunds: Array<number> = []
  const payOnce = Provider.operation({
    name: "payout",
    repeat: "keyed",
    input: Schema.Int,
    output: Schema.Null,
    refusal: Declined,
    call: async (amount, { key }) => {
      if (payments.has(key)) throw new Declined()
      payments.set(key, amount)
      return null
    },
  })

  const booking = (sign: number, then?: Then) => async (context: any) => {
    for (const event of context.events ?? [context.event]) {
      await books.add(context, sign * amountOf(event))
      await then?.(context.emit, event)
    }
  }

  const start = Effect.fnUntraced(function* (lineup: Lineup, settings: { actionConcurrency?: number } = {}) {
    const { client, store }: Connection = yield* books.connect
    const layer = Blockwatcher.layer({
      ...store,
      settings,
      storage: books.database().storage,
      plugins: [hasPayments ? payingSource(feed, "name") : scriptedSource(feed)],
      actions: lineup.map((make) => make(client)),
      resources: { networks: [{ id: "test", module: "scripted", config: {} }], monitors: [allTransfers(["actions"])] },
    })
    const runtime = yield* Layer.build(layer)
    const [actions, resources] = [Context.get(runtime, Actions), Context.get(runtime, Resources)]
    const resting = Effect.map(actions.counts, (counts) =>
      counts.some(({ state }) => state === "waiting" || state === "running")
        ? -1
        : counts.reduce((sum, { deliveries }) => sum + deliveries, 0),
    )
    const parked = Effect.map(actions.list({ state: "parked", limit: 1_000 }), ({ deliveries }) => deliveries)
    /** Waits until at least so many deliveries exist and all of them rest, and tells what has come of them. */
    const settled = Effect.fnUntraced(function* (count = 0) {
      for (const _ of ["first", "again"]) yield* waitFor(`${count} deliveries rest`, resting, (all) => all >= count)
      return {
        balance: yield* books.balance,
        paid: [...payments.values()].toSorted((a, b) => a - b),
        parked: (yield* parked).map(({ action, code }) => `${action} ${code}`),
      }
    })
    const isRequeued = waitFor("nothing is held", parked, (all) => all.every(({ code }) => code !== "held"))
    return {
      runtime,
      actions,
      parked,
      settled,
      retry: Effect.andThen(actions.retryAll({ states: ["parked"] }), settled()),
      cancel: Effect.andThen(actions.cancelAll({ states: ["parked"] }), settled()),
      release: releasePayouts(runtime).pipe(Effect.andThen(isRequeued), Effect.andThen(settled())),
      /** Rewinds to block 1, and reads on once `count` deliveries rest, so that `revert` runs before a match returns. */
      rewind: Effect.fnUntraced(function* (count: number) {
        yield* resources.pauseNetwork("test")
        yield* resources.rewindNetwork("test", endOf(1))
        yield* settled(count)
        yield* resources.resumeNetwork("test")
      }),
    }
  })

  return {
    ...books,
    feed,
    payments,
    refunds,
    start,
    /** Starts after a restore that has begun a generation, and lets the network read. */
    startRestored: (lineup: Lineup) => Effect.tap(start(lineup), ({ runtime }) => releaseNetworks(runtime)),
    /** Runs the exchange until `count` deliveries rest. */
    runUntil: (count: number, lineup: Lineup) =>
      Effect.scoped(Effect.flatMap(start(lineup), ({ settled }) => settled(count))),
    /** The ledger, which credits each deposit and takes it back. */
    credit: (applied?: Then, reverted?: Then, options?: object) => (client: object) =>
      Action.whileStanding({
        ...client,
        name: "credit",
        ...options,
        on: Deposit,
        apply: booking(1, applied),
        revert: booking(-1, reverted),
      }),
    /** An action that only writes. */
    book: (name: string, on: EventType<string, number>, sign: number, then?: Then) => (client: object) =>
      Action.async({ ...client, name, on, run: booking(sign, then) }),
    /** An action that calls a bank which rejects a used key, and refunds the customer if that bank refuses. */
    payOrRefund: (on: EventType<string, number>) => () =>
      Action.async({
        name: "pay",
        on,
        calls: { payOnce },
        run: async ({ calls, event }: any) => {
          await calls.payOnce(amountOf(event)).catch((error: unknown) => {
            if (!(error instanceof Declined)) throw error
            refunds.push(amountOf(event))
          })
        },
      }),
    /** The action that calls the bank. */
    pay: (on: any) => () =>
      Action.async({
        name: "pay",
        on,
        calls: { payOut },
        run: async ({ calls, event }: any) => {
          if (event.type !== "retracted") await calls.payOut(amountOf(event))
        },
      }),
  }
})

export type Exchange = Effect.Success<ReturnType<typeof makeExchange>>

/** Makes the function that defines a test with a new exchange on this database. */
export const testOn =
  (name: "SQLite" | "PostgreSQL") =>
  (title: string, body: (exchange: Exchange) => Effect.fn.Return<void, unknown, Scope.Scope>, hasPayments = true) =>
    it.live(title, () => Effect.flatMap(makeExchange(name, { hasPayments }), Effect.fnUntraced(body)))

export const emitOwed: Then = (emit, event) => emit(Owed, amountOf(event))
export const emitReserved: Then = (emit, event) => emit(Reserved, amountOf(event))
