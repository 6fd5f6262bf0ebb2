import { Effect } from "effect"
import type { RecognisedNode } from "../../../core/plugin/index.ts"
import { askNode, type NodeKind } from "../../shared/json-rpc/recognise.ts"
import { GENESIS_HASHES } from "./config.ts"
import { dialect, getChain, getSlot } from "./rpc.ts"

const KIND: NodeKind = { words: "a Solana node", usualPort: 8899, dialect }

/** Asks the node at a URL, or at a reference to one, which chain it serves. */
export const recogniseSolana = Effect.fnUntraced(function* (written: string) {
  const { url, answer } = yield* askNode(written, KIND, (client) => Effect.all([getChain(client), getSlot(client)]))
  const [chain, slot] = answer
  const isPublic = GENESIS_HASHES.has(chain)
  return {
    id: chain === "mainnet" ? "solana" : `solana-${isPublic ? chain : "local"}`,
    summary: `${isPublic ? `Solana ${chain}` : "a private Solana chain"}, at slot ${slot}. Blocks are read when they are finalized. The source solana-rpc is experimental.`,
    config: { chain, urls: [url], start: "latest" },
    comments: {
      urls: "Add more nodes, and the network outlasts the failure of one. Lists, owners and mints need every block: hundreds of GB a day on mainnet.",
    },
  } satisfies RecognisedNode
})
