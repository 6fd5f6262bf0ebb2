import { waitText } from "../../../core/model/for-server.ts"
import { Activity, type UnconfirmedMatches } from "../../../core/services/for-server.ts"
import type { Unconfirmed } from "../../../core/storage/for-server.ts"
import { builder, type GraphqlContext } from "../builder.ts"
import { readPage } from "../run.ts"

const waitingFor = ({ network, sink, primary }: Unconfirmed, _: unknown, { views }: GraphqlContext) =>
  views.use("networks", (networks) => waitText(networks.get(network)?.waits, sink, primary))

export const UnconfirmedType = builder.objectRef<Unconfirmed>("Unconfirmed").implement({
  description: "The wait of one match for the `confirmations` of a sink or an action.",
  fields: (t) => ({
    since: t.expose("since", { type: "DateTime", description: "When it began." }),
    waitingFor: t.string({ description: "What it waits for, such as `3 more blocks`.", resolve: waitingFor }),
  }),
})

const UnconfirmedMatchesType = builder.objectRef<UnconfirmedMatches>("UnconfirmedMatches").implement({
  description: "The matches of one network that wait for the `confirmations` of one sink or action.",
  fields: (t) => ({
    sink: t.exposeID("sink", { description: "The sink's id, or `actions/NAME` for an action." }),
    network: t.exposeID("network", { description: "The network's id." }),
    count: t.exposeInt("count", { description: "How many wait." }),
    since: t.expose("since", { type: "DateTime", description: "Since when the first of them waits." }),
    waitingFor: t.string({ description: "What the first of them waits for.", resolve: waitingFor }),
  }),
})

builder.queryFields((t) => ({
  unconfirmed: t.field({
    type: [UnconfirmedMatchesType],
    description:
      "What waits for confirmations, by network and sink. That is a normal wait, and no part of a `backlog`.",
    resolve: async (_, __, context) => {
      const networks = await context.views.use("networks", (all) => [...all.keys()])
      return readPage(
        context,
        Activity.use(({ unconfirmed }) => unconfirmed(networks)),
      )
    },
  }),
}))
