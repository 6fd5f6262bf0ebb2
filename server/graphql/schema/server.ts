import { Effect } from "effect"
import { Cluster, type Server } from "../../../core/runtime/cluster/for-server.ts"
import { NotFound } from "../../../core/definitions/for-server.ts"
import { Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { arg, mutation } from "../mutation.ts"
import { run } from "../run.ts"
import { NetworkType } from "./refs.ts"

const ServerType = builder.objectRef<Server>("Server").implement({
  description: "A member of the cluster.",
  fields: (t) => ({
    address: t.exposeString("address", { description: "The `host:port` at which the other servers reach it." }),
    networks: t.exposeIDList("networks", { description: "The ids of the networks that it owns." }),
    load: t.exposeFloat("load", { description: "The sum of its networks' loads. An idle network counts 1." }),
    since: t.expose("since", { type: "DateTime", description: "When it joined." }),
    draining: t.exposeBoolean("draining", { description: "Whether `drainServer` keeps networks off it." }),
    reachable: t.exposeBoolean("reachable", { description: "Whether it answers the server that was asked." }),
  }),
})

builder.queryField("servers", (t) =>
  t.field({
    type: [ServerType],
    description: "The members of the cluster, ordered by address. Empty outside a cluster.",
    resolve: (_, __, context) =>
      run(
        context,
        Cluster.use((cluster) => cluster.servers),
      ),
  }),
)

const moveNetwork = Effect.fnUntraced(function* (id: string, to: string) {
  yield* (yield* Cluster).moveNetwork(id, to)
  const networks = yield* (yield* Resources).networks
  return networks.find((network) => network.id === id) ?? (yield* new NotFound({ resource: `network "${id}"` }))
})

mutation("moveNetwork", {
  scope: "admin",
  type: NetworkType,
  description: "Moves a network to a server of the cluster, and returns once that server owns it.",
  args: {
    id: arg.id({ description: "The network's id." }),
    to: arg.string({ description: "The server's `address`." }),
  },
  resolve: ({ id, to }) => moveNetwork(id, to),
})

mutation("drainServer", {
  scope: "admin",
  type: ServerType,
  description:
    "Moves all networks off a server, for example before its upgrade, and returns once it owns none. It still " +
    "answers requests, and gets no network until it restarts.",
  args: {
    address: arg.string({ description: "The server's `address`." }),
    draining: arg.boolean({
      required: false,
      defaultValue: true,
      description: "False lets the server own networks again.",
    }),
  },
  resolve: ({ address, draining }) => Cluster.use((cluster) => cluster.drainServer(address, draining ?? true)),
})
