import type { Address } from "viem"
import { auditResources } from "./audit.ts"

export const NETWORK = "planned"
export const PAGER = "board"

export interface Contracts {
  /** A Safe that proposes to the timelock, and holds the airdrops. */
  readonly treasury: Address
  /** A Safe that the watch does not list, and knows only as a second proposer. */
  readonly proposer: Address
  readonly timelock: Address
  /** A Safe that executes so often that `safe-executed` is left out. */
  readonly bot: Address
  /** A token whose supply swings by 15 %, so that `supply-changed` is widened to 25 %. */
  readonly swinging: Address
  /** A token that is added last, and whose `supply-changed` still waits for its backtest. */
  readonly uncounted: Address
  readonly airdrops: ReadonlyArray<Address>
}

/** The definitions of the further database of 0.7.0, before the last token is added. */
export const resourcesFor = ({ treasury, timelock, bot, swinging }: Contracts) => ({
  networks: [
    ...auditResources.networks,
    {
      id: NETWORK,
      module: "evm-rpc",
      config: {
        chain_id: 31_337,
        urls: [`env:${NETWORK}_node`],
        confirmations: 0,
        poll_interval_ms: 200,
        abi_services: false,
        safe_service: { queue_url: "env:safe_queue" },
      },
    },
  ],
  monitors: auditResources.monitors,
  sinks: [
    ...auditResources.sinks,
    { id: PAGER, module: PAGER, config: { routing_key: "d".repeat(32), api_url: `env:${PAGER}` } },
  ],
  routes: [{ id: PAGER, match: { severity: ["critical"], networks: [NETWORK] }, sinks: [PAGER] }],
  watches: [
    {
      id: "planned",
      addresses: Object.entries({ treasury, timelock, bot, swinging }).map(([name, address]) => ({
        network: NETWORK,
        address,
        name,
      })),
    },
  ],
})
