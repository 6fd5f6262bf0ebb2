import type { RecognisedNode } from "../../../core/plugin/for-server.ts"
import { Resources } from "../../../core/services/for-server.ts"
import { builder } from "../builder.ts"
import { readPage } from "../run.ts"
import { needs } from "../scopes.ts"

const RecognisedNodeType = builder.objectRef<RecognisedNode>("RecognisedNode").implement({
  description: "What a node serves, and the network that suits it.",
  fields: (t) => ({
    suggestedId: t.exposeID("id", { description: "An id that suits the chain, such as `ethereum`. It may be taken." }),
    summary: t.exposeString("summary", { description: "Its chain, its newest block, and when blocks will be read." }),
    limits: t.stringList({
      description:
        "Sentences about what this node rules out, such as events from before a long stop, and about its chain's quirks.",
      resolve: ({ limits = [] }) => limits,
    }),
    config: t.expose("config", { type: "JSON", description: "For `putNetwork`. It holds the given URL or reference." }),
  }),
})

const PurposeType = builder.enumType("NetworkPurpose", {
  description: "What a network is for.",
  values: {
    ALERTS: { value: "alerts", description: "Messages come at once, and a reorg retracts them." },
    DEPOSITS: { value: "deposits", description: "Messages come when their block is final." },
  } as const,
})

builder.queryField("recogniseNode", (t) =>
  t.field({
    extensions: needs("admin"),
    type: RecognisedNodeType,
    description:
      "Asks a node which chain it serves, and chooses the config that `init` would, without its savings for alerts. Nothing is stored.",
    args: {
      module: t.arg.string({ description: "The source plugin, such as `evm-rpc`." }),
      url: t.arg.string({ description: "The node's URL, or a secret reference to it." }),
      purpose: t.arg({ type: PurposeType, required: false, description: "Without it, the usual confirmations." }),
    },
    resolve: (_, { module, url, purpose }, context) =>
      readPage(
        context,
        Resources.use((resources) => resources.recogniseNode(module, url, purpose ?? undefined)),
      ),
  }),
)
