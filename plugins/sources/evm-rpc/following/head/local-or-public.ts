import { Effect, Predicate } from "effect"
import type { NodeHead } from "../../../../shared/json-rpc/old-head.ts"
import { isLocalChain, LOCAL_CHAINS } from "../../config.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { CHAINS } from "../../chains/table.ts"

const MINUTE = 60_000
const HOUR = 60 * MINUTE

/** Generous estimates of how long a block waits to be finalized on an ordinary day, with the chains' ids. */
const FINALITY: ReadonlyArray<readonly [ms: number, chains: ReadonlyArray<number>]> = [
  // BNB Smart Chain, Gnosis, Polygon, Avalanche
  [5 * MINUTE, [56, 100, 137, 43_114]],
  // Ethereum, Hoodi, Sepolia
  [20 * MINUTE, [1, 560_048, 11_155_111]],
  // OP Mainnet, Base, Arbitrum One
  [40 * MINUTE, [10, 8453, 42_161]],
  // These wait for proofs: ZKsync Era, Polygon zkEVM, Abstract, Linea, Scroll, and their test chains
  [16 * HOUR, [324, 1101, 2741, 59_144, 534_352, 300, 2442, 11_124, 59_141, 534_351]],
]

export const usualFinalityMs = (chainId: number): number | undefined =>
  FINALITY.find(([, chains]) => chains.includes(chainId))?.[0]

/** The chains that make blocks without transactions, or never lack any. */
export const NEVER_IDLE: ReadonlySet<number> = new Set([1, 10, 56, 100, 137, 8453, 42_161, 43_114, 560_048, 11_155_111])

const answerOf = ({ client }: RpcNode, method: string): Effect.Effect<unknown> =>
  Effect.orElseSucceed(client.call({ method, params: [] }), () => null)

/**
 * Whether a node runs a chain for development, by the chain's id or else by the client's name, which many providers
 * hide.
 */
export const isLocalNode = (chainId: number, node: RpcNode): Effect.Effect<boolean> =>
  LOCAL_CHAINS.has(chainId)
    ? Effect.succeed(true)
    : Effect.map(answerOf(node, "web3_clientVersion"), (client) => isLocalChain(chainId, client))

/**
 * Whether a local node mines a block only when it gets a transaction. Under a public chain's id the node is not asked,
 * because that would cost a call for each block. anvil answers Hardhat's method too.
 */
export const minesOnDemand = (chainId: number, node: RpcNode): Effect.Effect<boolean> =>
  LOCAL_CHAINS.has(chainId)
    ? Effect.map(answerOf(node, "hardhat_getAutomine"), (answer) => answer === true)
    : Effect.succeed(false)

/**
 * Describes a node's head for the check of its age. Simulations and recordings also have a public chain's id and very old
 * times. So such a time counts only if the node names its client, or has only a block 0 without a time, as Ethereum's is.
 *
 * @param from the node, or a function that calls one of its methods and gives null for a failure
 */
export const nodeHeadOf = (
  chainId: number,
  from: RpcNode | ((method: string) => Effect.Effect<unknown>),
  { number, timestamp }: Pick<Header, "number" | "timestamp">,
): NodeHead => {
  const ask = Predicate.isFunction(from) ? from : (method: string) => answerOf(from, method)
  return {
    number,
    timestamp,
    isPublic: Effect.fnUntraced(function* (isCredible) {
      if (!CHAINS.has(chainId) || LOCAL_CHAINS.has(chainId)) return false
      const client = yield* ask("web3_clientVersion")
      if (isLocalChain(chainId, client)) return false
      const isReal = isCredible || Predicate.isString(client) || (number === 0 && timestamp === 0)
      return isReal && !Predicate.isBoolean(yield* ask("hardhat_getAutomine"))
    }),
    saysBehind: Effect.map(ask("eth_syncing"), (sync) => {
      if (!Predicate.isObject(sync)) return Predicate.isBoolean(sync) ? sync : null
      // `geth --dev` reports a sync until its first block, which it mines only for a transaction.
      return !(LOCAL_CHAINS.has(chainId) && sync["highestBlock"] === "0x0")
    }),
  }
}
