/*
 * Tells which chain a node serves. The first block usually says so, but the chains that have split from Bitcoin share
 * it, along with Bitcoin's addresses. A payment on one of them must never pass for a payment of BTC.
 */
import { Effect, Schema } from "effect"
import type { ChainCheck, RpcClient, RpcFailure } from "../../shared/json-rpc/index.ts"
import { type ChainName, chainOfGenesis, CHAINS } from "./chains.ts"
import { CHAIN_INFO, ChainInfo, Hash, hashAt, orNull, rawHeaderOf } from "./node.ts"

const CASH = "Bitcoin Cash or an offshoot of it"
const KNOTS = "the BLAKE2b chain of Bitcoin Knots"

/** The chains that have split from Bitcoin's main network, each with its first own block. */
const SPLITS = [
  { words: CASH, height: 478_559, hash: "000000000000000000651ef99cb9fcbe0dadde1d424bd9f15ff20136191a5eec" },
  { words: KNOTS, height: 961_632, hash: "0000000000000000000169eb6f811ddbd0daf343af7b62180cdb13e7c78dbc16" },
]

/** The size of a header on Knots' chain, from block 961,640 on its main network. Bitcoin's headers have 80 bytes. */
const KNOTS_HEADER_BYTES = 164

const hasBlake2bHeight = Schema.is(Schema.Struct({ blake2b: Schema.Struct({ height: Schema.Int }) }))

/** Whether a block has a header of Knots' chain. This also works on test networks. */
const hasKnotsHeader = Effect.fnUntraced(function* (client: RpcClient, hash: string) {
  const hex = yield* client.call(orNull(rawHeaderOf(hash)))
  return typeof hex === "string" && hex.length === 2 * KNOTS_HEADER_BYTES
})

/**
 * Whether the node's rules include Knots' fork, even if it has no block of that chain yet. For example, a node that is
 * changed from Core to Knots first declares Bitcoin's blocks invalid, and would vote against them.
 */
const hasKnotsRules = (client: RpcClient): Effect.Effect<boolean> =>
  client.call({ method: "getdeploymentinfo", params: [] }).pipe(
    Effect.map(hasBlake2bHeight),
    // Old nodes and some providers do not offer the call. Their blocks still give them away.
    Effect.orElseSucceed(() => false),
  )

/** Returns the name of the node's chain, or words for a chain that has no name here. */
export const identify = Effect.fnUntraced(function* (client: RpcClient): Effect.fn.Return<string, RpcFailure> {
  const genesis = yield* client.get(Hash, hashAt(0))
  const name = chainOfGenesis(genesis)
  if (name === undefined) return `an unknown chain that begins with the block ${genesis}`
  const { unit, network } = CHAINS[name]
  if (unit !== "BTC") return name
  if (network === "main")
    for (const { words, height, hash } of SPLITS)
      if ((yield* client.call(orNull(hashAt(height)))) === hash) return words
  const { bestblockhash, initialblockdownload } = yield* client.get(ChainInfo, CHAIN_INFO)
  if (yield* hasKnotsHeader(client, bestblockhash)) return KNOTS
  // Only a node that is behind can be before the fork. A local chain has no other side, so it is read up to the fork.
  const mayBeBeforeFork = initialblockdownload === true && network !== "local"
  return mayBeBeforeFork && (yield* hasKnotsRules(client)) ? KNOTS : name
})

export const isChainName = (served: string): served is ChainName => Object.hasOwn(CHAINS, served)

/** Says what to do about a chain that `identify` has found, if that chain has split from Bitcoin. */
export const adviceOnSplit = (served: string): string | undefined =>
  SPLITS.some(({ words }) => words === served)
    ? "that chain has split from Bitcoin, and its coins are not BTC. Use a node of Bitcoin Core"
    : undefined

export const chainCheck = (name: ChainName): ChainCheck<string> => ({
  id: name,
  identify,
  mismatch: (served) =>
    `the node serves ${served}, but chain is ${name}; ${adviceOnSplit(served) ?? "correct chain or the URL"}`,
  head: (client) => Effect.map(client.get(ChainInfo, CHAIN_INFO), ({ blocks }) => blocks),
})
