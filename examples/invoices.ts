/* A shop whose invoices expire by the chain's time. Each invoice has its own address, which you add to the list `invoices`. */
import { Pool } from "pg"
import { Action, Blockwatcher, fromPg, layerPostgres } from "blockwatcher"
import evmRpc, { evmBlock, evmDeposits } from "blockwatcher/plugins/evm-rpc"

const { DATABASE_URL = "", TOKEN = "" } = process.env
const pool = new Pool({ connectionString: DATABASE_URL }).on("error", (error) => console.error(error.message))
const client = fromPg(pool, { isolation: "read committed" })

// Addresses are in lower case, and times in seconds since 1970. The lock lets two processes start together.
await pool.query(`select pg_advisory_xact_lock(1);
  create table if not exists invoices (
    address text primary key, price numeric not null, deadline bigint not null, expired boolean not null default false);
  create table if not exists payments (
    id text primary key, address text not null, amount numeric not null, mined_at bigint not null)`)

const credit = Action.whileStanding({
  name: "credit",
  on: evmDeposits({ network: "devnet", list: "invoices", tokens: [TOKEN], coin: false }),
  client,
  apply: ({ tx, event }) => {
    const { payment, block } = event.payload
    const row = [payment.id, payment.to, payment.amount, block.timestamp]
    return tx.query("insert into payments values ($1, lower($2), $3, $4) on conflict do nothing", row)
  },
  revert: ({ tx, event }) => tx.query("delete from payments where id = $1", [event.payload.payment.id]),
})

/** An action can run before `Blockwatcher.start` has returned, so this waits for the runtime. */
const countDeliveries = async (): Promise<ReadonlyArray<{ action: string; state: string }>> =>
  (await starting).actions.counts()

const UNFINISHED = new Set(["waiting", "running", "failed", "parked"])
const expire = Action.make({
  name: "expire",
  on: evmBlock({ id: "clock", network: "devnet" }),
  client,
  run: async ({ tx, event, matches }) => {
    if (!(await matches.state(event.matchId))?.canonical) return
    const counts = await countDeliveries()
    if (counts.some(({ action, state }) => action === "credit" && UNFINISHED.has(state))) return
    await tx.query(
      `update invoices i set expired = true where not expired and deadline < $1 and price >
        (select coalesce(sum(amount), 0) from payments where address = i.address and mined_at <= i.deadline)`,
      [event.payload.block.timestamp],
    )
  },
})

const url = new URL(DATABASE_URL)
url.searchParams.set("schema", "blockwatcher")
const config = { chain_id: 31337, urls: ["env:RPC_URL"], start: 0, confirmations: 3 }
const starting = Blockwatcher.start({
  storage: layerPostgres({ url: url.href }),
  plugins: [evmRpc],
  actions: [credit, expire],
  resources: { networks: [{ id: "devnet", module: "evm-rpc", config }], lists: [{ id: "invoices", values: [] }] },
})
export const shop = await starting
process.once("SIGTERM", () => shop.stop().then(() => pool.end()))
