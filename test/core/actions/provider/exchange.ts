/* An exchange that debits a withdrawal, pays it through a bank, and refunds it after a refusal. It sets no safe option. */
import { createServer } from "node:http"
import type { AddressInfo } from "node:net"
import { text } from "node:stream/consumers"
import { Effect, Schema } from "effect"
import type { Operation } from "../../../../core/actions/define/provider.ts"
import { Action, EventStore, EventType, fromPg, layerSqlite, ProviderRefused } from "../../../../core/index.ts"
import { HOUR_MS } from "../../../support/constants.ts"
import { newPool } from "../../../support/pool.ts"
import type { postgresServer } from "../../../support/postgres-server.ts"
import { temporaryFolder } from "../../../support/process.ts"
import { wait, waitFor } from "../../../support/wait.ts"
import { Account, type Databases, entities, prepare, start } from "../program.ts"
import { jumpingClock } from "./clock.ts"

export const Requested = EventType.make({ name: "requested", version: 1, schema: Schema.Int })
const Reserved = EventType.make({ name: "reserved", version: 1, schema: Schema.Int })
const Refunded = EventType.make({ name: "refunded", version: 1, schema: Schema.Int })

/** The customer's balance, which starts at 100. */
export interface Books {
  readonly databases: Databases
  /** Makes an action that adds its event's amount times `sign` to the balance, and then emits `next`. */
  readonly booking: (name: string, on: EventType<string, number>, sign: number, next?: Next) => Action<any, never>
  readonly balance: Effect.Effect<number>
}

type Next = (emit: (...args: ReadonlyArray<any>) => PromiseLike<unknown>, amount: number) => PromiseLike<unknown>

export const booksOnSqlite = Effect.gen(function* () {
  const databases = {
    name: "runtime",
    storage: layerSqlite({ path: `${yield* temporaryFolder}/state.db` }),
    store: EventStore.layerRuntime({ entities, prepare }),
  }
  const { sql } = yield* start(databases, [])
  yield* sql("insert into accounts (id, balance) values ('alice', '100')")
  const books: Books = {
    databases,
    booking: (name, on, sign, next) =>
      Action.async({
        name,
        on,
        run: async ({ em, emit, event }) => {
          const account = await em.findOneOrFail(Account, "alice")
          account.balance = `${Number(account.balance) + sign * event.payload}`
          await next?.(emit, event.payload)
        },
      }),
    balance: Effect.map(sql("select balance from accounts"), ([row]) => Number(row.balance)),
  }
  return books
})

export const booksOnPostgres = Effect.fnUntraced(function* (postgres: ReturnType<typeof postgresServer>) {
  const url = yield* postgres.database
  const pool = yield* Effect.acquireRelease(
    Effect.sync(() => newPool(url)),
    (opened) => wait(() => opened.end()),
  )
  yield* wait(() => pool.query("create table accounts as select 100 as balance"))
  const client = fromPg(pool, { isolation: "read committed" })
  const books: Books = {
    databases: {
      name: "program",
      storage: layerSqlite({ path: `${yield* temporaryFolder}/state.db` }),
      store: EventStore.postgres(`${url}?schema=events`),
    },
    booking: (name, on, sign, next) =>
      Action.async({
        name,
        on,
        client,
        run: async ({ tx, emit, event }) => {
          await tx.query("update accounts set balance = balance + $1", [sign * event.payload])
          await next?.(emit, event.payload)
        },
      }),
    balance: Effect.promise(async () => Number((await pool.query("select balance from accounts")).rows[0].balance)),
  }
  return books
})

/** A bank that pays each key once. It gives the `statuses` first, and a 504 among them comes after it has paid. */
export const startBank = Effect.fnUntraced(function* ({ statuses = [] as ReadonlyArray<number>, toRepeat = 200 } = {}) {
  const bank = { paid: 0, keys: new Set<unknown>() }
  const planned = [...statuses]
  const answer = (key: unknown, amount: number): number => {
    if (bank.keys.has(key)) return toRepeat
    const status = planned.shift() ?? 200
    if (status !== 200 && status !== 504) return status
    bank.keys.add(key)
    bank.paid += amount
    return status
  }
  const server = createServer(async (request, response) => {
    response.writeHead(answer(request.headers["idempotency-key"], Number(await text(request)))).end()
  })
  yield* Effect.acquireRelease(
    wait(() => new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve))),
    () => Effect.sync(() => server.close().closeAllConnections()),
  )
  return { bank, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` }
})

/** Starts the exchange. It makes one attempt to pay for each retry, and refunds after the errors that `refunds` accepts. */
export const startExchange = Effect.fnUntraced(function* (
  { databases, booking, balance }: Books,
  payOut: Operation<any, any, any, never>,
  refunds = (error: unknown): boolean => error instanceof ProviderRefused,
) {
  const pay = Action.async({
    name: "pay",
    on: Reserved,
    calls: { payOut },
    retry: { maxAttempts: 1 },
    run: async ({ calls, emit, event }) => {
      try {
        await calls.payOut(event.payload)
      } catch (error) {
        if (!refunds(error)) throw error
        await emit(Refunded, event.payload)
      }
    },
  })
  const reserve = booking("reserve", Requested, -1, (emit, amount) => emit(Reserved, amount))
  const clock = yield* jumpingClock
  const settings = { retentionMs: 1_000 * HOUR_MS }
  const { actions } = yield* clock.use(start(databases, [reserve, pay, booking("refund", Refunded, 1)], { settings }))

  /** Waits until all deliveries rest, and returns the balance and the number of parked deliveries. */
  const settled = Effect.gen(function* () {
    const { deliveries } = yield* waitFor("all deliveries rest", Effect.orDie(actions.list({})), (page) =>
      page.deliveries.every(({ state }) => state !== "waiting" && state !== "running"),
    )
    return { balance: yield* balance, parked: deliveries.filter(({ state }) => state === "parked").length }
  })
  return {
    actions,
    clock,
    settled,
    withdraw: (amount: number) => Effect.andThen(actions.emit(Requested, amount), settled),
    retry: Effect.andThen(actions.retryAll({ states: ["failed"] }), settled),
  }
})
