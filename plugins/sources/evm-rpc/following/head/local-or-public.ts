import { Effect, Predicate } from "effect"
import type { NodeHead } from "../../../../shared/json-rpc/old-head.ts"
import { isLocalChain } from "../../config.ts"
import type { RpcNode } from "../../rpc/nodes.ts"
import type { Header } from "../../wire/header.ts"
import { knownChain, LOCAL_CHAINS } from "../../chains/table.ts"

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
      if (knownChain(chainId)?.idles === undefined) return false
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
