import { Effect } from "effect"
import type { ChainCheck, RpcClient } from "../../shared/json-rpc/index.ts"
import { chainOf, type Config } from "./config.ts"
import { getChain, getSlot, LAG_SLOTS } from "./rpc.ts"

/** The public test chains. Their coins are free, so a stray URL among several must not decide the chain. */
export const TEST_CHAINS = new Set(["devnet", "testnet"])
const FOLLOWED = "the chain that is followed"

interface ClusterCheck extends ChainCheck<string> {
  /** Returns the value of the config key `chain` for the nodes. It is known once one of them has passed the check. */
  readonly followed: () => string
}

/**
 * The check that all nodes serve the same chain. Without `chain`, the first node that answers decides. After a restart,
 * the hashes of the stored blocks must link.
 */
export const chainCheck = ({ chain, url, urls }: Config): ClusterCheck => {
  const heads = { head: getSlot, caughtUpBlocks: LAG_SLOTS }
  if (chain !== undefined) return { ...heads, id: chainOf(chain), identify: getChain, followed: () => chain }
  const isAlone = [url ?? [], urls ?? []].flat().length === 1
  let followed: string | undefined
  return {
    ...heads,
    id: FOLLOWED,
    followed: () => followed!,
    identify: Effect.fnUntraced(function* (client: RpcClient) {
      const served = yield* getChain(client)
      if (followed === undefined && (isAlone || !TEST_CHAINS.has(served))) {
        followed = served
        yield* Effect.logInfo(`chain is not set; following ${served}, which ${client.label} serves`)
      }
      return served === followed ? FOLLOWED : served
    }),
    mismatch: (served) =>
      followed === undefined
        ? `the node serves ${served}; set chain to that, or correct the URL`
        : `the node serves ${served}, but the first one that answered served ${followed}; correct the wrong URL`,
  }
}
