import { Effect } from "effect"
import type { NetworkPurpose, RecognisedNode } from "../../../core/plugin/index.ts"
import { oldHeadLimits } from "../../shared/json-rpc/old-head.ts"
import { askNode, type NodeKind } from "../../shared/json-rpc/recognise.ts"
import { GENESIS_HASHES } from "./config.ts"
import { nodeHeadAt } from "./head.ts"
import { dialect, getChain, getSlot } from "./rpc.ts"

const KIND: NodeKind = { words: "a Solana node", usualPort: 8899, dialect }

/** Asks the node at a URL, or at a reference to one, which chain it serves. */
export const recogniseSolana = Effect.fnUntraced(function* (written: string, purpose?: NetworkPurpose) {
  const { url, answer } = yield* askNode(written, KIND, (client) =>
    Effect.flatMap(Effect.all([getChain(client), getSlot(client)]), ([chain, slot]) =>
      nodeHeadAt(client, slot).pipe(
        Effect.flatMap(oldHeadLimits),
        Effect.orElseSucceed(() => []),
        Effect.map((limits) => ({ chain, slot, limits })),
      ),
    ),
  )
  const { chain, slot, limits } = answer
  const isPublic = GENESIS_HASHES.has(chain)
  const isWhole = purpose === "deposits"
  const cost = isWhole ? " Every block is read whole, which takes hundreds of GB a day on mainnet." : ""
  return {
    id: chain === "mainnet" ? "solana" : `solana-${isPublic ? chain : "local"}`,
    summary: `${isPublic ? `Solana ${chain}` : "a private Solana chain"}, at slot ${slot}. Blocks are read when they are finalized.${cost} The source solana-rpc is experimental.`,
    limits,
    config: { chain, urls: [url], start: "latest", ...(isWhole && { whole_blocks: true }) },
    comments: {
      whole_blocks: "Nothing proves a node's index of addresses complete, so deposits do not rely on it.",
      urls: "Add more nodes, and the network outlasts the failure of one. Lists, owners and mints need every block: hundreds of GB a day on mainnet.",
    },
  } satisfies RecognisedNode
})
