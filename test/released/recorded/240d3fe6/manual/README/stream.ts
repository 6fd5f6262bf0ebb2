// stream.ts
import { NodeRuntime } from "@effect/platform-node"
import { Config, Console, Effect, Stream } from "effect"
import { Blockwatcher, defineNetwork, Feed, layerSqlite } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"

const local = defineNetwork({
  id: "local",
  module: evmRpc,
  config: { chain_id: 31337, url: Config.Redacted("RPC_URL"), confirmations: 0 },
})
const event = "event Transfer(address indexed from, address indexed to, uint256 value)"
const transfers = evmEvent({ id: "transfers", network: local.id, event, predicate: "args.value > 0", sinks: [] })

const runtime = Blockwatcher.layer({
  storage: layerSqlite({ path: ":memory:" }),
  resources: { networks: [local], monitors: [transfers] },
})

Feed.stream(transfers, { from: "beginning" }).pipe(
  Stream.runForEach(({ type, id, event }) => Console.log(type, id, event.args.value)), // "match" or "retracted"
  Effect.provide(runtime),
  NodeRuntime.runMain,
)
