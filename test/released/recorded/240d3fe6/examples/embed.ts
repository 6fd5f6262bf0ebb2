import { NodeRuntime } from "@effect/platform-node"
import { Effect, Layer } from "effect"
import { Blockwatcher, defineNetwork, functionSink, layerSqlite } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"

const url = process.argv[2] ?? "http://127.0.0.1:8545"
const devnet = defineNetwork({ id: "devnet", module: evmRpc, config: { chain_id: 31337, url, confirmations: 0 } })

const transfers = evmEvent({
  id: "transfers",
  network: devnet.id,
  event: "event Transfer(address indexed from, address indexed to, uint256 value)",
  predicate: "args.value > 0",
})

const runtime = Blockwatcher.layer({
  storage: layerSqlite({ path: ":memory:" }),
  resources: {
    networks: [devnet],
    sinks: [functionSink({ id: "mine", on: transfers, buffer: "DURABLE", deliver: (event) => Effect.log(event) })],
  },
})

NodeRuntime.runMain(Layer.launch(runtime))
