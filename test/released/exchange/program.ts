/*
 * An exchange as the guides build it, which runs as a process on 0.12.0, on 0.13.0 or on today's code.
 * It writes through `em` on SQLite, and through a client on PostgreSQL. Its books only add entries, so that nothing hides
 * a write that is repeated. It imports no other file, because record.ts copies it into the release.
 */
import { createServer, type IncomingMessage } from "node:http"
import { defineEntity, type EntityManager, p } from "@mikro-orm/core"
import { Action, Blockwatcher, EventStore, EventType, fromPg, layerPostgres, layerSqlite } from "blockwatcher"
import { Provider, ProviderRefused, Schema, StalePosition } from "blockwatcher"
import evmRpc, { evmDeposits, evmEvent } from "blockwatcher/plugins/evm-rpc"
import webhook from "blockwatcher/plugins/webhook"
import { GraphqlServer } from "blockwatcher/server"
import { Pool, type PoolClient } from "pg"

/** What the variable `SETTINGS` holds as JSON. */
export interface Settings {
  /** A PostgreSQL URL, or the path of a SQLite file. */
  readonly database: string
  readonly bank: string
  readonly port: number
  readonly token: string
  /** The addresses that the exchange loads at its start. */
  readonly lists: Readonly<Record<"customers" | "wallets", ReadonlyArray<string>>>
  /** The customer whose transfers the gate counts. */
  readonly watched: string
  /** How many deliveries the sink `throttled` makes in an hour. */
  readonly throttle: number
}

/** The names of the program's Streams. 0.12.0 can run only the first. */
export type StreamName = "deposits" | "payments"

/** What a Stream yields, or else the block after which it says to undo everything. */
export type StreamItem = { readonly position: string } & (
  | { readonly type: "match" | "retracted"; readonly id: string; readonly amount: string; readonly block: number }
  | { readonly type: "reset"; readonly after: number }
)

const { database, bank, port, token, lists, watched, throttle }: Settings = JSON.parse(process.env["SETTINGS"]!)
const HOUR_MS = 3_600_000

const Entry = defineEntity({
  name: "Entry",
  tableName: "entries",
  properties: { id: p.integer().primary(), text: p.text() },
})
const pool = database.startsWith("postgres:") ? new Pool({ connectionString: database }) : undefined
const client = pool && fromPg(pool, { isolation: "read committed" })

const book = async ({ em, tx }: { readonly em: EntityManager; readonly tx?: PoolClient }, text: string) => {
  if (tx === undefined) em.create(Entry, { text })
  else await tx.query("insert into entries (text) values ($1)", [text])
}

const common = { network: "eth", tokens: [token], coin: false }
const [deposits] = evmDeposits({ ...common, list: "customers", own: ["wallets"] })
const [income] = evmDeposits({ ...common, list: "wallets", own: ["customers"] })
const bursts = evmEvent({
  id: "bursts",
  network: "eth",
  address: token,
  event: "event Transfer(address indexed from, address indexed to, uint256 value)",
  args: { to: watched },
  predicate: "args.value > 0",
  gate: { type: "threshold", count: 10, windowMs: HOUR_MS, by: "args.to" },
  sinks: ["bursts"],
})

const Payout = Schema.Struct({
  id: Schema.String,
  customer: Schema.String,
  amount: Schema.BigInt,
  method: Schema.Literals(["bank", "wire"]),
})
const Outcome = Schema.Struct({ id: Schema.String, status: Schema.String })
const Credited = EventType.make({ name: "credited", version: 1, schema: Schema.Struct({ amount: Schema.BigInt }) })
const Requested = EventType.make({ name: "requested", version: 1, schema: Payout })
const RESERVED = {
  bank: EventType.make({ name: "reserved-for-bank", version: 1, schema: Payout }),
  wire: EventType.make({ name: "reserved-for-wire", version: 1, schema: Payout }),
}
const Answered = EventType.make({ name: "answered", version: 1, schema: Outcome })

const operations = {
  bank: Provider.post({
    name: "bank.payout",
    url: bank,
    input: Payout,
    repeat: "keyed",
    keyLastsMs: 24 * HOUR_MS,
    rejectsRepeats: false,
  }),
  wire: Provider.post({ name: "bank.wire", url: bank, input: Payout, repeat: "never" }),
}

const payBy = (method: keyof typeof operations) =>
  Action.async({
    name: `pay-by-${method}`,
    on: RESERVED[method],
    calls: { payOut: operations[method] },
    oneAtATime: ({ payload }) => payload.customer,
    // So a payout that has failed once waits until after the upgrade, and an unanswered call lasts until the stop.
    retry: { initialBackoffMs: HOUR_MS, maxBackoffMs: HOUR_MS },
    timeoutMs: HOUR_MS,
    run: async ({ calls, emit, event: { payload } }) => {
      let status = "paid"
      try {
        await calls.payOut(payload)
      } catch (error) {
        if (!(error instanceof ProviderRefused)) throw error
        status = "rejected"
      }
      await emit(Answered, { id: payload.id, status })
    },
  })

const actions = [
  Action.whileStanding({
    name: "credit",
    on: { ...deposits, sinks: ["ledger", "durable", "flaky", "paused", "throttled"] },
    confirmations: 8,
    client,
    apply: async (context) => {
      const { amount } = context.event.payload.payment
      await book(context, `credit ${amount}`)
      await context.emit(Credited, { amount })
    },
    revert: (context) => book(context, `revert ${context.event.payload.payment.amount}`),
  }),
  Action.async({
    name: "reward",
    on: Credited,
    calls: { bank: operations.bank },
    run: ({ calls, event: { payload } }) =>
      calls.bank({ id: `reward-${payload.amount}`, customer: "referrer", amount: 1n, method: "bank" }),
  }),
  Action.async({
    name: "reserve",
    on: Requested,
    client,
    run: async (context) => {
      await book(context, `reserved ${context.event.payload.id}`)
      await context.emit(RESERVED[context.event.payload.method], context.event.payload)
    },
  }),
  payBy("bank"),
  payBy("wire"),
  Action.async({
    name: "settle",
    on: Answered,
    client,
    run: (context) => book(context, `${context.event.payload.status} ${context.event.payload.id}`),
  }),
]

const sink = (id: string, options: object = {}) => ({
  id,
  module: "webhook",
  config: { url: `env:${id}` },
  retry: { maxAttempts: 2, initialBackoffMs: 10, maxBackoffMs: 500 },
  ...options,
})
const node = { chain_id: 31_337, url: "env:NODE", start: 1, confirmations: 6, poll_interval_ms: 200 }

await pool?.query("create table if not exists entries (id serial primary key, text text not null)")
const storage = pool
  ? { storage: layerPostgres({ url: `${database}?schema=blockwatcher` }) }
  : {
      storage: layerSqlite({ path: database }),
      eventStore: EventStore.layerRuntime({
        entities: [Entry],
        prepare: (orm) =>
          orm.em
            .getConnection()
            .execute("create table if not exists entries (id integer primary key, text text not null)"),
      }),
    }

const runtime = await Blockwatcher.start({
  ...storage,
  plugins: [evmRpc, webhook],
  actions,
  resources: {
    networks: [{ id: "eth", module: "evm-rpc", config: node }],
    lists: Object.entries(lists).map(([id, values]) => ({ id, values })),
    monitors: [{ ...income, sinks: ["treasury"] }, bursts],
    sinks: [
      ...["ledger", "flaky", "paused", "treasury", "bursts"].map((id) => sink(id)),
      sink("durable", { buffer: "DURABLE" }),
      sink("throttled", { throttle: { maxDeliveries: throttle, windowMs: HOUR_MS } }),
    ],
  },
  settings: { drainTimeoutMs: 500 },
})

/** Reads a Stream up to the payment of an amount, as the guide to consuming matches does. */
const readStream = async (name: StreamName, last: string, after?: string): Promise<Array<StreamItem>> => {
  const items: Array<StreamItem> = []
  try {
    const stream = runtime.feed.stream(name === "deposits" ? deposits : [deposits, income], {
      from: "beginning",
      after,
    })
    for await (const { type, id, position, cursor, event } of stream) {
      const amount = String(event.payment.amount)
      items.push({ type, id, position, amount, block: cursor.primary })
      if (amount === last) break
    }
    return items
  } catch (error) {
    if (!(error instanceof StalePosition) || error.resume === undefined) throw error
    const reset = { type: "reset", after: error.resets![0]!.after.primary, position: error.resume } as const
    return [...items, reset, ...(await readStream(name, last, error.resume))]
  }
}

/** `POST /METHOD/CUSTOMER/ID` requests a withdrawal, `GET /` returns the entries, and `GET /STREAM/AMOUNT[/POSITION]` items. */
const route = async ({ method: verb, url }: IncomingMessage) => {
  const path = url!.split("/").slice(1).map(decodeURIComponent)
  if (verb === "GET" && url !== "/") return readStream(path[0] as StreamName, path[1]!, path[2])
  if (verb === "GET")
    return pool ? (await pool.query("table entries")).rows : await runtime.orm.em.fork().findAll(Entry)
  const [method, customer, id] = path
  const payout = Schema.decodeUnknownSync(Payout)({ id, customer, amount: 60n, method })
  return runtime.emit(Requested, payout, { key: payout.id, samePayload: true })
}

createServer((request, response) =>
  route(request).then(
    (result) => response.end(JSON.stringify(result ?? null)),
    (error) => response.writeHead(500).end(String(error)),
  ),
).listen(port, "127.0.0.1")

const { url } = await GraphqlServer.start(runtime, { host: "127.0.0.1", port: 0, token: null })
process.once("SIGTERM", () => runtime.stop().then(() => process.exit()))
console.log(`serving ${url}`)
