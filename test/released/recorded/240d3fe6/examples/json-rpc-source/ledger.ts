import { Effect, Schema } from "effect"
import { EventsPlugin } from "blockwatcher/plugin/events"
import * as Rpc from "blockwatcher/plugin/json-rpc"

/* A source for a made-up JSON-RPC chain whose blocks are final. If a node fails or gives a bad answer, the next is asked. */

const getChain = { method: "getChain", params: [] }
const heightAt = (client: Rpc.RpcClient) => client.get(Schema.Int, { method: "getHeight", params: [] })
const Block = Schema.Struct({ height: Schema.Int, hash: Schema.String, time: Schema.Int })

export default EventsPlugin.make({
  name: "ledger",
  event: Schema.Struct({ kind: Schema.Literal("block"), hash: Schema.String }),
  config: Schema.Struct({ chain: Schema.String, ...Rpc.nodeFields }).check(Rpc.hasNodeUrl),
  sensitive: Rpc.NODE_SECRETS,
  fixed: ["chain"],
  make: Effect.fnUntraced(function* (config) {
    const nodes = yield* Rpc.connectNodes(
      config,
      { trivialCall: getChain, classify: ({ code }) => (code === -8 ? { kind: "missing" } : null) },
      { id: config.chain, identify: (client) => client.get(Schema.String, getChain), head: heightAt },
    )
    return {
      latest: nodes.use(({ client }) => heightAt(client)),
      // It is asked only for blocks up to `latest`, so a node that lacks the next one is behind.
      after: (position) =>
        nodes.use(
          Effect.fnUntraced(function* ({ client }) {
            const { height, hash, time } = yield* client.get(Block, { method: "getBlock", params: [position + 1] })
            if (height !== position + 1) return yield* client.failure("malformed", "it sent another block")
            return [{ position: height, time, events: [{ kind: "block", hash }] }]
          }),
        ),
    }
  }),
})
