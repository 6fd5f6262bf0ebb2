// stream.ts
import { NodeRuntime } from "@effect/platform-node"
import { Console, Effect, Stream } from "effect"
import { Blockwatcher, Feed, layerSqlite } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"

const event = "event Transfer(address indexed from, address indexed to, uint256 value)"
const monitor = evmEvent({ id: "transfers", network: "local", event, predicate: "args.value > 0", sinks: [] })
const network = { id: "local", module: "evm-rpc", config: { chain_id: 31337, urls: ["env:RPC_URL"], confirmations: 0 } }
const resources = { networks: [network], monitors: [monitor] }
const runtime = Blockwatcher.layer({ storage: layerSqlite({ path: ":memory:" }), plugins: [evmRpc], resources })

const items = Stream.unwrap(Effect.flatMap(Feed.typed, (feed) => feed.open({ monitor })))
const print = Stream.runForEach(items, (item) => {
  if (item._tag === "MatchEmitted") return Console.log("match", item.match.id, item.match.event.args.value) // a bigint
  return item._tag === "MatchRetracted" ? Console.log("retracted", item.matchId) : Effect.void
})
NodeRuntime.runMain(Effect.provide(print, runtime))
