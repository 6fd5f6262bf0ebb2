import { TOKEN, TOTAL_ASSETS, TRANSFER } from "../chain.ts"

export const WEBHOOKS = ["treasury", "unread", "spends"] as const

/** Its spends show no key, so only the stored coins tell that they are this wallet's. */
export const COLD_ADDRESS = "bc1p0xlxvlhemja6c4dqv22uapctqupfhlxm9h8z3k2e72q4k9hcz7vqzk5jj0"
export const COLD_SCRIPT = "512079be667ef9dcbbac55a06295ce870b07029bfcdb2dce28d959f2815b16f81798"

const evm = (id: string, node = id) => ({
  id,
  module: "evm-rpc",
  config: { chain_id: 31_337, urls: [`env:${node}_node`], confirmations: 0, start: 3, poll_interval_ms: 200 },
})

const transfers = { kind: "event", address: TOKEN, event: TRANSFER }
const reads = { assets: { address: TOKEN, function: TOTAL_ASSETS } }
const ofTreasury = { network: "treasury", severity: "critical", sinks: ["treasury"] }

/** The definitions that the recorded databases hold since 0.4.0. */
export const resources = {
  networks: [
    evm("treasury"),
    // Its monitor has a fault, because its oldest events have waited for more blocks than this.
    { ...evm("unread"), journalDepth: 10 },
    evm("upkeep", "treasury"),
    {
      id: "wallet_cold",
      module: "bitcoin-rpc",
      config: { chain: "bitcoin", urls: ["env:cold_node"], confirmations: 0, start: 1, poll_interval_ms: 200 },
    },
  ],
  monitors: [
    { ...ofTreasury, id: "thefts", selector: transfers, predicate: "args.value in [4, 5]" },
    {
      ...ofTreasury,
      id: "assets",
      selector: { kind: "state", every: 1, window: "1h", reads },
      predicate: "reads.assets < 100 && highest.assets.value >= 16",
      gate: { type: "edge", repeatWhen: "reads.assets == 18" },
    },
    { id: "unread", network: "unread", selector: { ...transfers, reads }, severity: "info", sinks: ["unread"] },
    { id: "upkeep", network: "upkeep", selector: transfers, predicate: "false", severity: "info", sinks: [] },
    { id: "spends", network: "wallet_cold", selector: { kind: "spend", from: COLD_ADDRESS }, sinks: ["spends"] },
  ],
  sinks: [
    ...WEBHOOKS.map((id) => ({ id, module: "webhook", config: { url_secret: `env:${id}` }, buffer: "DURABLE" })),
    { id: "duty", module: "duty", config: { routing_key: "d".repeat(32), api_url: "env:duty" } },
  ],
  routes: [
    { id: "duty", match: { severity: ["info"], monitors: ["unread", "upkeep"] }, sinks: ["duty"], faults: true },
  ],
  // The pager is for the faults alone.
  silences: [{ id: "duty", match: { monitors: ["unread"] }, until: "2026-02-01T00:00:00Z", comment: "Faults only" }],
}
