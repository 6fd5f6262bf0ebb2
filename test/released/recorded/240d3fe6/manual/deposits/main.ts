// main.ts
import { Blockwatcher, defineNetwork, layerPostgres } from "blockwatcher"
import evmRpc from "blockwatcher/plugins/evm-rpc"
import { GraphqlServer } from "blockwatcher/server"
import { Config } from "effect"
import { credit, pool } from "./credit.ts"

const eth = defineNetwork({
  id: "eth",
  module: evmRpc,
  config: { chain_id: 1, url: Config.Redacted("RPC_URL"), confirmations: 12 },
})

const { rows } = await pool.query("select address from deposit_addresses")
const customers = { id: "customers", values: rows.map((row) => row.address) }

const database = new URL(process.env.DATABASE_URL!)
database.searchParams.set("schema", "blockwatcher")

const runtime = await Blockwatcher.start({
  storage: layerPostgres({ url: database.href }),
  actions: [credit],
  resources: { networks: [eth], lists: [customers] },
})

// The API that the blockwatcher command connects to.
await GraphqlServer.start(runtime, { port: 4000, token: process.env.BLOCKWATCHER_API_TOKEN! })

const stop = () => runtime.stop().then(() => pool.end())
process.once("SIGINT", stop).once("SIGTERM", stop)
