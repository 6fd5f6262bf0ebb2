import { Effect } from "effect"
import { type NetworkPurpose, PluginRefused, type RecognisedNode } from "../../../core/plugin/index.ts"
import { oldHeadLimits } from "../../shared/json-rpc/old-head.ts"
import { askNode, type NodeKind } from "../../shared/json-rpc/recognise.ts"
import { CHAINS, usualConfirmations } from "./chains.ts"
import { adviceOnSplit, identify, isChainName } from "./identify.ts"
import { CHAIN_INFO, ChainInfo, dialect, isStarting, NO_WORK } from "./node.ts"
import { nodeHeadOf } from "./tips.ts"

const KIND: NodeKind = {
  words: "a node of Bitcoin, Litecoin or Dogecoin",
  usualPort: 8332,
  dialect,
  advice: (failure) => (isStarting(failure) ? "It is still starting; try again in a moment" : undefined),
}

/** Asks the node at a URL, or at a reference to one, which chain it serves, and chooses the settings for it. */
export const recogniseBitcoin = Effect.fnUntraced(function* (written: string, purpose?: NetworkPurpose) {
  const { url, answer } = yield* askNode(written, KIND, (client) =>
    Effect.all({ name: identify(client), info: client.get(ChainInfo, CHAIN_INFO) }),
  )
  const { name, info } = answer
  if (!isChainName(name)) {
    const reasons = [`the node serves ${name}, which bitcoin-rpc cannot read`, adviceOnSplit(name)]
    return yield* new PluginRefused({ reason: reasons.filter(Boolean).join("; ") })
  }
  if (info.chainwork === undefined) return yield* new PluginRefused({ reason: `the node cannot be used: ${NO_WORK}` })
  const chain = CHAINS[name]
  const isLocal = chain.network === "local"
  const confirmations = purpose === "alerts" ? 0 : usualConfirmations(chain)
  const { blocks, headers = blocks, pruneheight = 0 } = info
  const sentences = [
    `${chain.title}, at block ${blocks}${headers > blocks + 1 ? ` of ${headers}, still syncing` : ""}.`,
    ...(pruneheight > 0 ? [`It has pruned the blocks before ${pruneheight}.`] : []),
    isLocal
      ? "It is local, so blocks are read at once."
      : confirmations === 0
        ? "Blocks are read at once, and a reorg retracts their messages."
        : `A block is read when ${confirmations} more follow it, after about an hour.`,
  ]
  return {
    id: name,
    summary: sentences.join(" "),
    limits: yield* oldHeadLimits(nodeHeadOf(chain, info)),
    config: { chain: name, urls: [url], confirmations, start: "latest", poll_interval_ms: isLocal ? 250 : 5000 },
    comments: {
      urls: "Add more nodes, and the network outlasts the failure of one.",
      confirmations:
        "How many blocks must follow a block; wallets count one more. With fewer, messages come sooner and are retracted more often.",
    },
  } satisfies RecognisedNode
})
