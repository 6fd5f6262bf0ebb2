import { Effect } from "effect"
import { Resources } from "../../../core/index.ts"
import { SimulatedChain } from "../../../server/devnet/simulated/chain.ts"
import { simulatedNode } from "../../../server/devnet/simulated/node.ts"
import { addressOf } from "../../../server/devnet/simulated/transfer.ts"
import type { StateOf } from "../../../server/devnet/simulated/view.ts"
import { waitFor } from "../../support/wait.ts"

const VAULT_BLOCKS = 120

const [MAIN, RESERVE] = [addressOf(1), addressOf(2)]

const state: StateOf = ({ kind, address }, { number }) => {
  if (kind !== "call") return BigInt(400 - number) * 10n ** 16n
  if (number >= 30 && number < 38) return null
  return address === MAIN && number >= 80 && number < 88 ? 70_000_000_001n : BigInt(900 + 2 * number) * 10n ** 9n
}

/** Twenty hours of two vaults. Both give no answer for a while, and one is drained and filled again. */
export const vaultResources = Effect.gen(function* () {
  const now = Math.floor(Date.now() / 1000)
  const chain = new SimulatedChain({ state, timestampOf: (block) => now - (VAULT_BLOCKS - block) * 600 })
  const { url } = yield* simulatedNode(chain.mine(VAULT_BLOCKS))
  const reads = {
    assets: { address: "$key", function: "function totalAssets() view returns (uint256)", decimals: 6, unit: "USDC" },
    gas: { balance: "$key" },
  }
  return {
    networks: [
      {
        id: "vaults",
        module: "evm-rpc",
        names: { [MAIN]: "Main vault", [RESERVE]: "Reserve" },
        config: { chain_id: 1, url, confirmations: 0, start: 1 },
      },
    ],
    monitors: [
      {
        id: "vault",
        network: "vaults",
        title: "A vault is nearly empty",
        selector: { kind: "state", every: 1, each: [{ key: RESERVE }, { key: MAIN }], reads },
        predicate: "reads.assets < 100000000000",
        gate: { type: "edge", by: "key" },
        sinks: [],
      },
    ],
  }
})

export const vaultStored = Resources.use(({ monitorValues }) =>
  waitFor("all is stored", monitorValues("vault"), ([one]) => one?.series[0]!.points.at(-1)?.primary === VAULT_BLOCKS),
)
