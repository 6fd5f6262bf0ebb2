// main.ts
import { NodeRuntime } from "@effect/platform-node"
import { Config, Console, Context, Effect, Layer } from "effect"
import { Blockwatcher, defineNetwork, functionSink, layerSqlite } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"

class Mailer extends Context.Service<Mailer>()("Mailer", {
  make: Effect.gen(function* () {
    yield* Effect.acquireRelease(Console.log("mailer opened"), () => Console.log("mailer closed"))
    const send = Effect.fn(function* (text: string) {
      yield* Console.log("sending", text)
      yield* Effect.sleep("2 seconds")
      yield* Console.log("sent", text)
    })
    return { send }
  }),
}) {}

const local = defineNetwork({
  id: "local",
  module: evmRpc,
  config: { chain_id: 31337, url: Config.Redacted("RPC_URL"), confirmations: 0 },
})

const event = "event Transfer(address indexed from, address indexed to, uint256 value)"

const email = functionSink({
  id: "email",
  on: evmEvent({ id: "transfers", network: local.id, event }),
  deliver: Effect.fn(function* (item) {
    const mailer = yield* Mailer
    if (item.type === "match") yield* mailer.send(`transfer of ${item.event.args.value}`)
    if (item.type === "retracted") yield* mailer.send(`correction to ${item.match_id}`)
  }),
})

const runtime = Blockwatcher.layer({
  storage: layerSqlite({ path: "data/watch.db" }),
  resources: { networks: [local], sinks: [email] },
})

runtime.pipe(Layer.provide(Layer.effect(Mailer, Mailer.make)), Layer.launch, NodeRuntime.runMain)
