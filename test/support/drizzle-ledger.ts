/* A ledger on Drizzle. The checkout lacks that library, so tests write these files into a project that has it. */

const SCHEMA = `import { numeric, pgTable, text } from "drizzle-orm/pg-core"

export const accounts = pgTable("accounts", { id: text().primaryKey(), balance: numeric({ mode: "bigint" }).notNull() })
`

const LEDGER = `import { Action, Blockwatcher, defineNetwork, EventStore, fromDrizzle, layerSqlite } from "blockwatcher"
import evmRpc, { evmDeposits } from "blockwatcher/plugins/evm-rpc"
import { eq, sql } from "drizzle-orm"
import { drizzle } from "drizzle-orm/node-postgres"
import { accounts } from "./schema.ts"

const { DATABASE_URL = "", TOKEN = "", WALLET = "" } = process.env
const db = drizzle(DATABASE_URL)
db.$client.on("error", (error) => console.error(error.message))

const plus = (amount: bigint) => ({ balance: sql\`\${accounts.balance} + \${amount}\` })
const credit = Action.whileStanding({
  name: "credit",
  on: evmDeposits({ network: "eth", list: "customers", tokens: [TOKEN], coin: false }),
  client: fromDrizzle(db, { isolation: "read committed" }),
  apply: async ({ tx, event }) => {
    const { to, amount } = event.payload.payment
    await tx.insert(accounts).values({ id: to, balance: amount }).onConflictDoUpdate({ target: accounts.id, set: plus(amount) })
  },
  revert: async ({ tx, event }) => {
    const { to, amount } = event.payload.payment
    await tx.update(accounts).set(plus(-amount)).where(eq(accounts.id, to))
  },
})

const storeUrl = new URL(DATABASE_URL)
storeUrl.searchParams.set("schema", "blockwatcher")
const eth = defineNetwork({ id: "eth", module: evmRpc, config: { chain_id: 31337, start: 0, url: "env:RPC_URL", confirmations: 0 } })
export const runtime = await Blockwatcher.start({
  storage: layerSqlite({ path: "data/ledger.db" }),
  eventStore: EventStore.postgres(storeUrl.href),
  actions: [credit],
  resources: { networks: [eth], lists: [{ id: "customers", values: [WALLET] }] },
})
process.once("SIGTERM", () => runtime.stop().then(() => db.$client.end()))
`

export const DRIZZLE_LEDGER = { "schema.ts": SCHEMA, "ledger.ts": LEDGER }
