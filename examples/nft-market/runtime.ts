import { Config } from "effect"
import { Blockwatcher, defineNetwork, layerSqlite } from "blockwatcher"
import evmRpc from "blockwatcher/plugins/evm-rpc"
import { monitors } from "./monitors.ts"

const local = defineNetwork({
  id: "local",
  module: evmRpc,
  // The block in which the collection was deployed. The table could begin earlier than the network, but sales.html can't.
  config: { chain_id: 31337, url: Config.Redacted("RPC_URL"), start: 1, confirmations: 0 },
})

export const runtime = Blockwatcher.layer({
  storage: layerSqlite({ path: "data/owners-blockwatcher.db" }),
  resources: { networks: [local], monitors },
})
