import { defineNetwork } from "blockwatcher"
import evmRpc, { evmEvent } from "blockwatcher/plugins/evm-rpc"
import { CUSTOMERS } from "./customers.ts"

/** What is watched, and where. */
export interface Watched {
  readonly nodes: ReadonlyArray<string>
  readonly token: string
  /** The first block that is watched. */
  readonly start: number | "latest"
  /** The confirmations before a deposit is credited: a number of blocks, `"safe"` or `"finalized"`. */
  readonly confirmations: number | "safe" | "finalized"
}

/** The network, and the monitor of transfers to the exchange's deposit addresses. Its matches go to the actions. */
export const resources = ({ nodes, token, start, confirmations }: Watched) => ({
  networks: [
    defineNetwork({
      id: "chain",
      module: evmRpc,
      config: { chain_id: 31_337, urls: nodes, start, confirmations, poll_interval_ms: 100 },
    }),
  ],
  monitors: [
    evmEvent({
      id: "deposits",
      network: "chain",
      address: token,
      event: "event Transfer(address indexed from, address indexed to, uint256 value)",
      args: { to: [...CUSTOMERS.keys()] },
      sinks: ["actions"],
    }),
  ],
})
