import type { Address } from "viem"

export const NETWORK = "timelocked"
export const PAGER = "council"

/** The ABI that the watch gives to the pool. Nothing else knows the name `basisPoints`. */
export const ABI = [
  "event FeeSet(uint256 basisPoints)",
  "event Tuned(uint256 level)",
  "function setFee(uint256 basisPoints)",
  "function oracle() view returns (address)",
] as const

/** The watched wallets, which are accounts of anvil. */
export const WALLETS = {
  sender: "0x70997970C51812dc3A010C7d01b50e0d17dc79C8",
  receiver: "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC",
  savings: "0x15d34AAf54267DB7D7c367839AAf71A00a2C6A65",
} as const

export interface Contracts {
  readonly token: Address
  readonly timelock: Address
  readonly pool: Address
}

/** The definitions that the recorded databases hold since 0.6.0. */
export const resourcesFor = ({ token, timelock, pool }: Contracts) => ({
  networks: [
    {
      id: NETWORK,
      module: "evm-rpc",
      config: {
        chain_id: 31_337,
        urls: [`env:${NETWORK}_node`],
        confirmations: 0,
        poll_interval_ms: 200,
        abi_services: false,
      },
    },
  ],
  sinks: [{ id: PAGER, module: PAGER, config: { routing_key: "c".repeat(32), api_url: `env:${PAGER}` } }],
  routes: [{ id: PAGER, match: { severity: ["critical"], networks: [NETWORK] }, sinks: [PAGER] }],
  watches: [
    {
      id: "governed",
      presets: { "funds-leaving": false, "control-changed": false },
      addresses: [
        { network: NETWORK, address: timelock, name: "Timelock" },
        { network: NETWORK, address: pool, name: "Pool", abi: ABI },
      ],
    },
    {
      id: "wallets",
      presets: { "funds-leaving": { tokens: [token] }, "unlimited-approval": false },
      addresses: Object.entries(WALLETS).map(([name, address]) => ({ network: NETWORK, address, name })),
    },
  ],
})
