/*
 * A shop that refunds overpayments, and whose invoices expire by the chain's time.
 * Each invoice has its own address. Insert the invoice, and then add that address to the list `invoices`.
 * Only the amount above the price is refunded, even if the invoice has expired.
 * To ship an order once, emit an event that is keyed by its invoice, because a rewind applies its payments again.
 *
 * A payment's ID is no safe key for a refund. Suppose Alice pays twice, and her second payment is refunded. A rewind applies
 * both again, in any order, so her first payment can then look like the excess, and be refunded too. That is why each invoice
 * has a total `refunded`, which `revert` never lowers, and a refund's key consists of the invoice and that total.
 *
 * A timer could expire an invoice while blockwatcher is still catching up. So `expire` runs for each block, and compares the
 * deadlines with the block's time. If you copy it, keep the order of its steps. A backfill or an audit of the logs can still
 * find a payment for an invoice that has expired.
 *
 * Keep both monitors on one network, and set `confirmations` on that network. If the actions waited instead, `expire` could
 * not see the waiting payments. On a real chain, choose "finalized", or a reorg can remove a payment that you have refunded.
 */
import { Pool } from "pg"
import { Action, Blockwatcher, defineNetwork, EventType, fromPg, layerPostgres, Provider, Schema } from "blockwatcher"
import type { DeliveryPage, DeliveryView } from "blockwatcher"
import evmRpc, { evmBlock, evmDeposits } from "blockwatcher/plugins/evm-rpc"

const { DATABASE_URL = "", BANK_URL = "", TOKEN = "" } = process.env
const pool = new Pool({ connectionString: DATABASE_URL }).on("error", (error) => console.error(error.message))
const client = fromPg(pool, { isolation: "read committed" })

// Addresses are in lower case, and times in seconds since 1970. The lock lets two processes start together.
await pool.query(`select pg_advisory_xact_lock(1);
  create table if not exists invoices (
    address text primary key, price numeric not null, deadline bigint not null,
    expired boolean not null default false, refunded numeric not null default 0);
  create table if not exists payments (
    id text primary key, address text not null, amount numeric not null, mined_at bigint not null, unique (address, id))`)

const Excess = Schema.Struct({ invoice: Schema.String, amount: Schema.BigInt })
const Refund = EventType.make({ name: "refund", version: 1, schema: Excess })

const credit = Action.whileStanding({
  name: "credit",
  on: evmDeposits({ network: "devnet", list: "invoices", tokens: [TOKEN], coin: false }),
  client,
  apply: async ({ tx, emit, event }) => {
    const { payment, block } = event.payload
    const invoice = payment.to.toLowerCase()
    const { rows } = await tx.query("select price, refunded from invoices where address = $1 for update", [invoice])
    const row = [payment.id, invoice, payment.amount, block.timestamp]
    await tx.query("insert into payments values ($1, $2, $3, $4) on conflict do nothing", row)
    const paid = await tx.query("select sum(amount) from payments where address = $1", [invoice])
    const excess = BigInt(paid.rows[0].sum) - BigInt(rows[0].price)
    const amount = excess - BigInt(rows[0].refunded)
    if (amount <= 0n) return
    await tx.query("update invoices set refunded = $2 where address = $1", [invoice, excess])
    await emit(Refund, { invoice, amount }, { key: `${invoice}:${excess}` })
  },
  revert: ({ tx, event }) => tx.query("delete from payments where id = $1", [event.payload.payment.id]),
})

// For a day, this bank answers a repeated idempotency key with its first answer. A refusal parks the refund.
const bank = { url: BANK_URL, keyLastsMs: 86_400_000, rejectsRepeats: false }
const refund = Action.make({
  name: "refund",
  on: Refund,
  calls: { payBack: Provider.post({ ...bank, name: "bank.refund", repeat: "keyed", input: Excess }) },
  run: ({ calls, event }) => calls.payBack(event.payload),
})

/** An action can run before `Blockwatcher.start` has returned, so this waits for the runtime. */
const unfinishedCredits = async (): Promise<DeliveryPage> =>
  (await starting).actions.list({ action: "credit", states: ["waiting", "running", "failed", "parked"] })

const readCredit = Schema.decodeUnknownSync(Schema.Struct({ payment: Schema.Struct({ to: Schema.String }) }))
const invoiceOf = ({ payload }: DeliveryView) => readCredit(payload).payment.to.toLowerCase()

const expire = Action.make({
  name: "expire",
  on: evmBlock({ id: "clock", network: "devnet" }),
  client,
  run: async ({ tx, event, matches }) => {
    const { deliveries, next } = await unfinishedCredits()
    if (next !== null) return // More than 100 unfinished credits leave the work to a later block.
    const { rows } = await tx.query(
      `select address from invoices i where not expired and deadline < $1 and address <> all($2) and price >
        (select coalesce(sum(amount), 0) from payments where address = i.address and mined_at <= i.deadline)`,
      [event.payload.block.timestamp, deliveries.map(invoiceOf)],
    )
    // Ask this last. If the block has not been retracted since, no reorg or rewind has reverted an earlier payment.
    const block = await matches.state(event.matchId)
    if (!block?.canonical || block.life !== event.life) return
    await tx.query("update invoices set expired = true where address = any($1)", [rows.map((row) => row.address)])
  },
})

const url = new URL(DATABASE_URL)
url.searchParams.set("schema", "blockwatcher")
const devnet = defineNetwork({
  id: "devnet",
  module: evmRpc,
  config: { chain_id: 31337, url: "env:RPC_URL", start: 0, confirmations: 3 },
})
const starting = Blockwatcher.start({
  storage: layerPostgres({ url: url.href }),
  actions: [credit, refund, expire],
  resources: { networks: [devnet], lists: [{ id: "invoices", values: [] }] },
})
export const shop = await starting
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => shop.stop().then(() => pool.end()))
