import { TOKEN, TRANSFER } from "../chain.ts"

export const CHATS = ["slack", "discord", "telegram"] as const
export const PAGERS = ["pagerduty", "alertmanager"] as const
export const WEBHOOKS = ["routed", "history", "bitcoin", "solana"] as const

/** The first block that the network `vault` reads. */
export const START = 40

/** The same wallets, as the definitions name them and as the chains hold them. */
export const BITCOIN_ADDRESS = "bc1qw508d6qejxtdg4y5r3zarvary0c5xw7kv8f3t4"
export const BITCOIN_SCRIPT = "0014751e76e8199196d454941c45d1b3a323f1433bd6"
export const SOLANA_ADDRESS = "9xQeWvG816bUx9EPjHmaT23yvVM2ZWbrrpZb9PusVFin"

/** Nothing connects to it: see destinations.ts. */
const SERVICE = "https://service.invalid"

export const CONFIGS = {
  slack: { token: "xoxb-released", channel: "#alerts", api_url: SERVICE },
  discord: { url: `${SERVICE}/api/webhooks/1/released` },
  telegram: { token: `123456:${"a".repeat(35)}`, chat_id: 4242, api_url: SERVICE },
  pagerduty: { routing_key: "r".repeat(32), api_url: SERVICE },
  alertmanager: { urls: [SERVICE] },
}

const network = (id: string, module: string, config: object) => ({
  id,
  module,
  config: { urls: [`env:${id}_node`], poll_interval_ms: 200, ...config },
})

/** The value of a block's transfer is the block's label. */
const onVault = (id: string, predicate: string, rest: object) => ({
  id,
  network: "vault",
  selector: { kind: "event", address: TOKEN, event: TRANSFER },
  predicate,
  sinks: [],
  ...rest,
})

const critical = { severity: "critical", labels: { team: "security" } }
const muted = { severity: "critical", labels: { team: "treasury" } }

/** The definitions that the recorded databases hold since c8cbbf5. */
export const resources = {
  networks: [
    {
      ...network("vault", "evm-rpc", { chain_id: 31_337, confirmations: 0, start: START, max_block_range: 10 }),
      names: { [TOKEN]: "Gold" },
      explorer: "https://explorer.example.com",
    },
    network("wallet_btc", "bitcoin-rpc", { chain: "bitcoin", confirmations: 0, start: 1 }),
    network("wallet_sol", "solana-rpc", { start: 1 }),
  ],
  lists: [{ id: "wallets", values: [BITCOIN_ADDRESS] }],
  monitors: [
    onVault("incident", "args.value == 41", {
      ...critical,
      title: "The vault is paused",
      gate: { type: "edge", resolves: "args.value == 1163", repeat: "1m" },
    }),
    onVault("orphan", "args.value == 105", critical),
    onVault("muted_alert", "args.value == 42", { ...muted, gate: { type: "edge", resolves: "args.value == 1165" } }),
    onVault("muted_matches", "args.value in [105, 1106, 1164]", muted),
    onVault("history", `args.value % 4 == 0 && args.value < ${START}`, {}),
    { id: "bitcoin", network: "wallet_btc", selector: { kind: "output", to: { list: "wallets" } }, sinks: ["bitcoin"] },
    {
      id: "solana",
      network: "wallet_sol",
      selector: { kind: "native_balance", address: SOLANA_ADDRESS, direction: "in" },
      sinks: ["solana"],
    },
  ],
  sinks: [
    ...Object.entries(CONFIGS).map(([id, config]) => ({ id, module: id, config })),
    ...WEBHOOKS.map((id) => ({ id, module: "webhook", config: { url_secret: `env:${id}` }, buffer: "DURABLE" })),
  ],
  routes: [
    { id: "pages", match: { severity: ["critical"], networks: ["vault"] }, sinks: [...PAGERS, "routed"] },
    { id: "security", match: { labels: { team: "security" } }, sinks: CHATS },
  ],
  silences: [{ id: "upgrade", match: { labels: muted.labels }, until: "2026-02-01T00:00:00Z", comment: "Planned" }],
}
