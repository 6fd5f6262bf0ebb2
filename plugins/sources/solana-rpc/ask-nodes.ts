import { Effect } from "effect"
import { askingNodes, type Nodes } from "../../shared/json-rpc/index.ts"
import { getStatus } from "./locate.ts"
import { chainIdOf } from "./payment.ts"
import { getChain, getSlot, headerUpTo } from "./rpc.ts"

export const askNodesOf = (nodes: Nodes) =>
  askingNodes(nodes, {
    isChain: (id) =>
      id.startsWith("solana:")
        ? nodes.use(({ client }) => Effect.map(getChain(client), (name) => id === chainIdOf(name)))
        : Effect.succeed(false),
    hashAt: Effect.fnUntraced(function* ({ client }, slot) {
      return slot > (yield* getSlot(client)) ? null : (yield* headerUpTo(client, slot)).hash
    }),
    findTransaction: ({ client }, signature) =>
      Effect.map(getStatus(client, signature), (status) => (status?.error === null ? status.slot : null)),
  })
