import { Effect } from "effect"
import { backgroundJob } from "../../core/plugin/for-server.ts"
import type { Wallet } from "./wallet.ts"

interface Mine {
  readonly Parameters?: undefined
  readonly ReturnType: string
}

/**
 * Mines a block after each pause of `intervalMs`, but never during a reorg. The node's own timer cannot do this: if
 * anvil 1.7.1 is mining block 430 while `anvil_reorg` removes blocks 426 to 429, it goes on from 430, and lacks those four
 * for good.
 */
export const keepMining = (wallet: Wallet, intervalMs: number): Effect.Effect<never> => {
  const mine = wallet.attempt((client) => client.request<Mine>({ method: "evm_mine" }))
  // The token traffic reports an outage of the node.
  return backgroundJob("mine the devnet's blocks", Effect.ignore(wallet.mining.withPermit(mine)), {
    before: intervalMs,
  })
}
