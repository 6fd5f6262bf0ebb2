import type { Address } from "viem"

export const NETWORK = "watched"

/** The silence of the reserve starts more than a day after the upgrade. */
export const SILENCE_STARTS = "2026-01-04T00:00:00Z"

export interface Contracts {
  readonly token: Address
  /** The Safe whose loss is open at the upgrade. */
  readonly treasury: Address
  /** The Safe that the silence selects. */
  readonly reserve: Address
}

/** The definitions that the recorded databases hold since 0.5.0. */
export const resourcesFor = ({ token, treasury, reserve }: Contracts) => ({
  networks: [
    {
      id: NETWORK,
      module: "evm-rpc",
      config: {
        chain_id: 31_337,
        urls: ["env:watched_node"],
        confirmations: 0,
        poll_interval_ms: 200,
        abi_services: false,
        head_first: true,
      },
    },
  ],
  sinks: [{ id: "guard", module: "guard", config: { routing_key: "g".repeat(32), api_url: "env:guard" } }],
  routes: [{ id: "guard", match: { severity: ["critical"], networks: [NETWORK] }, sinks: ["guard"] }],
  silences: [
    {
      id: "later",
      match: { addresses: [reserve] },
      from: SILENCE_STARTS,
      until: "2026-02-01T00:00:00Z",
      comment: "New owners",
    },
  ],
  watches: [
    {
      id: "safes",
      addresses: [
        { network: NETWORK, address: treasury, name: "Treasury" },
        { network: NETWORK, address: reserve, name: "Reserve" },
      ],
    },
    {
      id: "protocol",
      presets: { paused: false },
      addresses: [{ network: NETWORK, address: token, presets: { "supply-changed": { percent: 30 } } }],
    },
  ],
})
