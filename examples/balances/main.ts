/* Keeps the token balances of a local chain in data/balances.db, and prints them. Stop it and start it again at any time. */
import { mkdirSync } from "node:fs"
import { DatabaseSync } from "node:sqlite"
import { NodeRuntime } from "@effect/platform-node"
import { Config, Console, Effect, Schedule } from "effect"
import { Blockwatcher, defineNetwork, layerSqlite } from "blockwatcher"
import evmRpc from "blockwatcher/plugins/evm-rpc"
import { followTransfers } from "./follow.ts"
import { Ledger } from "./ledger.ts"
import { transfers } from "./transfers.ts"

const local = defineNetwork({
  id: "local",
  module: evmRpc,
  config: { chain_id: 31337, url: Config.Redacted("RPC_URL"), confirmations: 0 },
})

mkdirSync("data", { recursive: true })
const ledger = new Ledger(new DatabaseSync("data/balances.db"))

const runtime = Blockwatcher.layer({
  storage: layerSqlite({ path: "data/balances-blockwatcher.db" }),
  resources: { networks: [local], monitors: [transfers] },
})

const printBalances = Effect.suspend(() => Console.table(ledger.balances())).pipe(
  Effect.repeat(Schedule.spaced("3 seconds")),
)

Effect.all([followTransfers(ledger), printBalances], { concurrency: "unbounded" }).pipe(
  Effect.provide(runtime),
  NodeRuntime.runMain,
)
