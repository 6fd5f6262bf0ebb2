/*
 * An exchange as it was written for 0.9.0, which runs as a process on that release or on today's code.
 * It books each deposit in three ledgers: through `em`, through a client, and through `receive`. The ledgers only add
 * entries, so that nothing hides a credit that is repeated. It imports no other file, because tests copy it into a release.
 */
import { createServer, type IncomingMessage } from "node:http"
import { defineEntity, p } from "@mikro-orm/core"
import { Action, Blockwatcher, EventStore, EventType, fromPg, layerPostgres, Provider, Schema } from "blockwatcher"
import { receive } from "blockwatcher/client"
import evmRpc, { evmEvent, evmNativeTransfer } from "blockwatcher/plugins/evm-rpc"
import webhook from "blockwatcher/plugins/webhook"
import { GraphqlServer } from "blockwatcher/server"
import { Pool, type PoolClient } from "pg"

/** What the variable `SETTINGS` holds as JSON. */
export interface Settings {
  readonly urls: Readonly<Record<"runtime" | "store" | "client" | "bank", string>>
  readonly port: number
  readonly clusterAddress: string
  readonly token: string
  readonly customer: string
  readonly confirmations: number
  /** Moves the clock to a fixed date, so that recorded rows never outlive their retention. */
  readonly clockOffsetMs: number
  /** Whether the ledgers refuse deposits until a request to `/open`. */
  readonly isClosed: boolean
  /** Whether the monitors include `payment`, which 0.9.0 refuses. With `overlapping`, a further one reports each token again. */
  readonly payments: "off" | "on" | "overlapping"
  /** Whether entries name their payment's id. A `revert` gets that id only while its monitor includes `payment`. */
  readonly isKeyedByPayment: boolean
  /** The format of the keys of payouts, which 0.9.0 ignores. */
  readonly keyFormat?: "uuid"
}

const settings: Settings = JSON.parse(process.env["SETTINGS"]!)
const { urls, confirmations, customer, payments } = settings
let { isClosed } = settings

const realNow = Date.now
Date.now = () => realNow() + settings.clockOffsetMs

const Entry = defineEntity({
  name: "Entry",
  properties: { id: p.integer().primary(), ledger: p.text(), item: p.text(), change: p.integer() },
})
const INSERT = "insert into entry (ledger, item, change) values ($1, $2, $3)"
const pool = new Pool({ connectionString: urls.client })
const client = fromPg(pool, { isolation: "repeatable read" })

const event = "event Transfer(address indexed from, address indexed to, uint256 value)"
const withPayments = { include: ["payment"], predicate: "has(payment)" } as const
const common = { network: "eth", sinks: ["receiver"], ...(payments !== "off" && withPayments) }
const tokens = evmEvent({ ...common, id: "tokens", address: settings.token, event, args: { to: customer } })
const monitors = [
  tokens,
  evmNativeTransfer({ ...common, id: "coins", depth: "any", to: customer }),
  ...(payments === "overlapping" ? [{ ...tokens, id: "tokens-again" }] : []),
]

type Valued = { readonly value: bigint | string }
type Payment = { readonly id: string; readonly asset: string | null; readonly amount: bigint | string }
type Deposit = (Valued | { readonly args: Valued }) & { readonly payment?: Payment | null }

const failIfClosed = () => {
  if (isClosed) throw new Error("the ledgers are closed")
}

/** Names a deposit, as in `coin 5`. A key adds `#` and the payment's id, so that only a revert with that id undoes it. */
const itemOf = (deposit: Deposit): string => {
  failIfClosed()
  const { payment } = deposit
  if (payment && settings.isKeyedByPayment)
    return `${payment.asset === null ? "coin" : "token"} ${payment.amount}#${payment.id}`
  return "args" in deposit ? `token ${deposit.args.value}` : `coin ${deposit.value}`
}

const Amount = Schema.Struct({ value: Schema.BigInt })
const Withdrawal = EventType.make({ name: "withdrawal", version: 1, schema: Amount })
const Debited = EventType.make({ name: "debited", version: 1, schema: Amount })

const retry = { maxAttempts: 100, initialBackoffMs: 1_000, maxBackoffMs: 2_000 }
const crediting = { on: monitors, confirmations, retry }
const actions = [
  Action.whileStanding({
    ...crediting,
    name: "em",
    apply: ({ em, event }) => em.create(Entry, { ledger: "em", item: itemOf(event.payload), change: 1 }),
    revert: ({ em, event }) => em.create(Entry, { ledger: "em", item: itemOf(event.payload), change: -1 }),
  }),
  Action.whileStanding({
    ...crediting,
    name: "client",
    client,
    apply: ({ tx, event }) => tx.query(INSERT, ["client", itemOf(event.payload), 1]),
    revert: ({ tx, event }) => tx.query(INSERT, ["client", itemOf(event.payload), -1]),
  }),
  Action.async({
    name: "debit",
    on: Withdrawal,
    client,
    run: async ({ tx, emit, event: { payload } }) => {
      await tx.query(INSERT, ["withdrawals", `debited ${payload.value}`, 1])
      await emit(Debited, payload)
    },
  }),
  Action.async({
    name: "pay",
    on: Debited,
    retry,
    calls: {
      payOut: Provider.post({
        name: "bank.payout",
        url: urls.bank,
        repeat: "keyed",
        keyLastsMs: 30 * 86_400_000,
        input: Amount,
        keyFormat: settings.keyFormat,
      }),
    },
    run: async ({ em, calls, event: { payload } }) => {
      await calls.payOut(payload)
      em.create(Entry, { ledger: "withdrawals", item: `paid ${payload.value}`, change: 1 })
    },
  }),
]

const book = async (request: IncomingMessage, tx: PoolClient) => {
  failIfClosed()
  await tx.query("lock table seen")
  const store = {
    get: async (key: string) => (await tx.query("select value from seen where key = $1", [key])).rows[0]?.value,
    set: (key: string, value: string) =>
      tx.query("insert into seen values ($1, $2) on conflict (key) do update set value = $2", [key, value]),
  }
  for (const change of await receive<Deposit>(request, { secrets: process.env["SIGNING_SECRET"], store })) {
    if (change.type === "reset") throw new Error("no backup was restored, so no reset is due")
    const { rows } = await (change.type === "apply"
      ? tx.query("insert into held values ($1, $2) returning item", [change.match.id, itemOf(change.match.event)])
      : tx.query("delete from held where id = $1 returning item", [change.matchId]))
    await tx.query(INSERT, ["receive", rows[0].item, change.type === "apply" ? 1 : -1])
  }
}

const inTransaction = async (work: (tx: PoolClient) => Promise<unknown>) => {
  const tx = await pool.connect()
  try {
    await tx.query("begin")
    await work(tx)
    await tx.query("commit")
  } catch (error) {
    await tx.query("rollback")
    throw error
  } finally {
    tx.release()
  }
}

const route = async (request: IncomingMessage) => {
  const [, name, value] = request.url!.split("/")
  if (name === "webhook") await inTransaction((tx) => book(request, tx))
  else if (name === "withdraw")
    await inTransaction((tx) => runtime.actions.emit(Withdrawal, { value: BigInt(value!) }, { client, tx }))
  else isClosed = name === "close"
}

createServer((request, response) =>
  route(request).then(
    () => response.end(),
    (error) => response.writeHead(500).end(String(error)),
  ),
).listen(settings.port, "127.0.0.1")

const node = { chain_id: 31_337, urls: ["env:NODE_URL"], start: 1, confirmations: 0, poll_interval_ms: 200 }
const receiver = { url: "env:RECEIVER_URL", signing_secrets: ["env:SIGNING_SECRET"] }
const runtime = await Blockwatcher.start({
  storage: layerPostgres({ url: urls.runtime }),
  eventStore: EventStore.postgres(urls.store, [Entry]),
  cluster: { address: settings.clusterAddress, secret: "a secret that all processes of this program share" },
  plugins: [evmRpc, webhook],
  actions,
  resources: {
    networks: [{ id: "eth", module: "evm-rpc", config: node }],
    sinks: [{ id: "receiver", module: "webhook", buffer: "DURABLE", confirmations, retry, config: receiver }],
  },
  settings: { drainTimeoutMs: 1_000 },
})
const { url } = await GraphqlServer.start(runtime, { host: "127.0.0.1", port: 0, token: null })
process.once("SIGTERM", () => runtime.stop().then(() => process.exit()))
console.log(`serving ${url}`)
